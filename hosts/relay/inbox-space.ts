/**
 * Decides whether a device's *inbox*, the relay channel to which other accounts may append, has
 * space for a message from a guest. A guest has no relay token of its own, so its messages count
 * against the quota of the inbox's owner. If there is no space, a notice is left for that owner.
 */
import * as v from "valibot";
import { utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { ROW_BYTES } from "../database/connection.ts";
import { INBOX_LIMITS, refusalChannel } from "../wire/inbox-address.ts";
import type { InboxLimit } from "../wire/inbox-address.ts";
import type { Logs } from "./logs.ts";
import type { Database, NewMessage } from "./store/database.ts";
import { newMessage } from "./store/messages.ts";

const MAX_INBOX_BYTES = 32 * 1024 * 1024;
const MAX_INBOX_MESSAGES = 10_000;
/**
 * The query for `checkInboxSpace`. It answers `inbox` if this inbox is full, `quota` if the account is,
 * and `half` if the account's inboxes together would exceed half of its quota. The range on
 * `channel` lets the primary key find the inboxes in any collation.
 */
const VERDICT = `
  SELECT CASE
    WHEN EXISTS (SELECT 1 FROM aura_messages WHERE digest = $5) THEN 'fits'
    WHEN (SELECT count(*) >= ${MAX_INBOX_MESSAGES} OR sum(size) >= ${MAX_INBOX_BYTES}
      FROM aura_messages WHERE account = $1 AND channel = $2) THEN 'inbox'
    WHEN quota IS NULL OR used + $4 <= quota / 2 THEN 'fits'
    WHEN used + $4 > quota THEN 'quota'
    WHEN (SELECT coalesce(sum(size), 0) FROM aura_messages
      WHERE account = $1 AND channel >= 'inbo' AND channel < 'inbp' AND channel LIKE 'inbox-%') + $4 > quota / 2 THEN 'half'
    ELSE 'fits' END AS verdict
  FROM aura_accounts WHERE name = $1 AND token_hash = $3`;
const FIND_NOTICE = "SELECT 1 FROM aura_messages WHERE digest = $1 AND lifetime = 'retention'";
const LET_EXPIRE = "UPDATE aura_messages SET lifetime = 'retention' WHERE digest = $1";
const verdicts = v.array(v.object({ verdict: v.picklist(["fits", ...INBOX_LIMITS]) }));

/**
 * Returns the limit that the message would exceed, or `fits` if there is none.
 *
 * @param tokenHash identifies the token that the inbox's owner had when the guest connected. If the
 *   operator has revoked or replaced it since, the answer is `revoked`
 */
export async function checkInboxSpace(
  database: Database,
  { account, channel, body, digest }: NewMessage,
  tokenHash: string,
): Promise<InboxLimit | "fits" | "revoked"> {
  const parameters = [account, channel, tokenHash, body.length + ROW_BYTES, digest];
  return v.parse(verdicts, await database.query(VERDICT, parameters))[0]?.verdict ?? "revoked";
}

/**
 * Leaves a notice of a refusal for the inbox's owner. There is at most one per inbox and limit,
 * until the owner deletes it or it expires.
 */
export async function noteRefusal(
  { database, logs }: { readonly database: Database; readonly logs: Logs },
  { account, channel }: NewMessage,
  limit: InboxLimit,
): Promise<void> {
  // Store the notice as permanent, since only permanent messages may exceed a full quota.
  // Then mark it to expire like any other message.
  const notice = newMessage(account, refusalChannel(channel), utf8ToBytes(limit), "permanent");
  if ((await database.query(FIND_NOTICE, [notice.digest])).length > 0) return;
  await logs.append(notice);
  await database.query(LET_EXPIRE, [notice.digest]);
}
