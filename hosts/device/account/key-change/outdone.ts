/** The error of a key generation that another device completed first. */
import type { ProtocolError } from "../../../../dsl/errors.ts";
import type { AccountKeys } from "../keys.ts";

export function outdone(keys: AccountKeys, keyset: string): ProtocolError {
  const todo = "Use that key, or call replaceKey if it was stolen too";
  return keys.refused(`another device has made a new ${keyset} key meanwhile`, todo);
}
