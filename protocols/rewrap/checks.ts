/** The `accept` check of rewrap, which each member runs on the keys that it receives. */
import { accepted, rejected } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import type { HandKeys, NameKey } from "./events.ts";
import { nameOfKey } from "./member-keys.ts";

/**
 * Checks the received data key against the id that its sender announced, so that all members
 * encrypt with the same key.
 */
export function isNamed({ present }: HandKeys, { Name }: { readonly Name: NameKey }): Verdict {
  return equalBytes(nameOfKey(present), Name.name)
    ? accepted
    : rejected("OtherKey", "the keeper sent a different key than it announced");
}
