/** The encoding of automerge-repo's document ids and heads. Relay channel ids have it too. */
import { createBase58check } from "@scure/base";
import type { BytesCoder } from "@scure/base";
import { sha256 } from "../../runtime/crypto/hash.ts";

export const base58check: BytesCoder = createBase58check(sha256);
