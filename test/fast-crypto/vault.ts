import * as actual from "../../runtime/crypto/vault.ts";
import { memoised } from "./memoised.ts";

export * from "../../runtime/crypto/vault.ts";
export const passphraseKey = memoised(actual.passphraseKey);
