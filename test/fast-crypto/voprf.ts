import * as actual from "../../runtime/crypto/voprf.ts";
import { memoised } from "./memoised.ts";

export * from "../../runtime/crypto/voprf.ts";
export const verifyProof = memoised(actual.verifyProof);
