import * as actual from "../../runtime/crypto/ristretto.ts";
import { memoised } from "./memoised.ts";

export * from "../../runtime/crypto/ristretto.ts";
export const isElement = memoised(actual.isElement);
export const times = memoised(actual.times);
export const sumOfProducts = memoised(actual.sumOfProducts);
