/**
 * Builds the addresses of inboxes. An inbox is a relay channel that anyone with its address can
 * append to, and only its owner can read.
 *
 * An address must not reveal the owner's relay token. It has three parts: a prefix of the token's
 * hash, by which the relay finds the owner; the inbox's id; and a MAC of that id under the whole
 * hash, which only the owner and the relay can compute.
 */
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { sha256Hex, toHex, utf8ToBytes } from "../../runtime/crypto/hash.ts";

export const INBOX_PATH: RegExp = /^\/inbox-([0-9a-f]{16})-([0-9a-f]{32})-[0-9a-f]{32}$/;

export function inboxPath(tokenHash: string, id: string): string {
  const mac = hmac(sha256, utf8ToBytes(tokenHash), utf8ToBytes(`aura/inbox/v1 ${id}`));
  return `/inbox-${tokenHash.slice(0, 16)}-${id}-${toHex(mac.subarray(0, 16))}`;
}

/**
 * Builds an inbox's URL from its owner's relay URL. It keeps a reverse proxy's path prefix, and
 * drops the token, user name, password and query.
 */
export function inboxUrl(relayUrl: string, id: string): string {
  const { origin, pathname } = new URL(relayUrl);
  const at = pathname.lastIndexOf("/");
  return (
    origin + pathname.slice(0, at) + inboxPath(sha256Hex(utf8ToBytes(pathname.slice(at + 1))), id)
  );
}

/** Returns an inbox's URL without its last path segment, which leaves the relay's base URL. */
export function relayOf(inbox: string): string {
  return inbox.slice(0, inbox.lastIndexOf("/"));
}

export function inboxChannel(id: string): string {
  return `inbox-${id}`;
}

/**
 * The limit for which an inbox refuses a message: its own size, the half of the quota that all
 * inboxes may use, or the whole quota.
 */
export type InboxLimit = "inbox" | "half" | "quota";
export const INBOX_LIMITS: readonly InboxLimit[] = ["inbox", "half", "quota"];

/**
 * Returns the channel in which the relay records which limit made an inbox refuse a message. Only
 * the inbox's owner can read it, and reading it is optional.
 */
export function refusalChannel(inbox: string): string {
  return `refused-${inbox}`;
}
