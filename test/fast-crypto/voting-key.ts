import * as actual from "../../runtime/crypto/voting-key.ts";
import { memoised } from "./memoised.ts";

export * from "../../runtime/crypto/voting-key.ts";
export const makeVotingSecret = memoised(actual.makeVotingSecret, 512);
export const votingKeyOf = memoised(actual.votingKeyOf);
