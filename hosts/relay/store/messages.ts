/**
 * Reads and deletes the relay's stored messages. Each belongs to a channel of an account, and has a
 * lifetime: the retention period, until it is truncated, or permanent.
 * A *cursor* names a message by sequence number and digest. A cursor from a restored, emptied or
 * different database is therefore recognised as a gap, and never skips anything.
 */
import { createHash } from "node:crypto";
import * as v from "valibot";
import { isBytes, isArrayBuffer } from "../../../dsl/support/built-ins.ts";
import type { Budget, Lifetime, LogPage, LogRange } from "../../wire/log-client.ts";
import type { Database, NewMessage } from "./database.ts";

/**
 * The target size of a page, which takes four seconds at 128 kbit/s. A page ends with the message
 * that reaches this size.
 */
const PAGE_BYTES = 64 * 1024;
const PAGE_MESSAGES = 64;
/**
 * The size limit of one deletion batch, since large messages take longer to delete. A batch ends
 * with the message that reaches this size.
 */
const BATCH_BYTES = 8 * 1024 * 1024;

/**
 * Reads the cursor's message (sequence number `$3`) and the following page in one statement, so
 * that both see the same snapshot. `earlier` is the page's size before a message. Bodies beyond the
 * page are not read.
 */
const READ = `
  SELECT seq, digest, CASE WHEN seq > $3 AND earlier < ${PAGE_BYTES} THEN
      (SELECT body FROM aura_messages m WHERE m.digest = sized.digest) END AS body
  FROM (
    SELECT seq, digest, sum(CASE WHEN seq > $3 THEN size ELSE 0 END) OVER (ORDER BY seq) - size AS earlier
    FROM (SELECT seq, digest, size FROM aura_messages
      WHERE account = $1 AND channel = $2 AND seq >= $3 ORDER BY seq LIMIT ${PAGE_MESSAGES}) candidates
  ) sized ORDER BY seq`;
/**
 * Selects the messages up to a cursor (sequence number `$4`, digest `$5`), if it is valid. The
 * cursor's own message is deleted last, so every batch can still check it.
 */
const UP_TO_CURSOR = `account = $2 AND channel = $3
  AND seq <= (SELECT seq FROM aura_messages WHERE digest = $5 AND seq = $4 AND account = $2 AND channel = $3)`;
const DELETE_UP_TO_CURSOR = deleteBatch(`${UP_TO_CURSOR} AND lifetime <> 'permanent'`, "seq");
const DELETE_RANGE = deleteBatch(
  `${UP_TO_CURSOR} AND lifetime = 'until-truncated' AND seq > $6`,
  "seq",
);
const PURGE = deleteBatch("account = $2 AND seq < $3 AND stored_at < $4", "channel, seq");
const EXPIRED = "lifetime = 'retention' AND stored_at < $2";
const EXPIRE = deleteBatch(EXPIRED, "stored_at");
/**
 * Expires one account's messages at a time, since in PostgreSQL locking several accounts could
 * deadlock with an append.
 */
const EXPIRE_ONE_ACCOUNT = deleteBatch(
  EXPIRED,
  "stored_at",
  "WHERE account = (SELECT min(account) FROM batch)",
);

const pageRows = v.array(
  v.object({
    seq: v.union([v.number(), v.string()]),
    digest: v.string(),
    body: v.nullable(
      v.union([
        v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes"),
        v.pipe(
          v.custom<ArrayBuffer>(isArrayBuffer),
          v.transform((buffer) => new Uint8Array(buffer)),
        ),
      ]),
    ),
  }),
);

/**
 * Prepares a message for an append, by computing its digest and the multiple of the account's quota
 * (`quotas`) that it may fill.
 */
export function newMessage(
  account: string,
  channel: string,
  body: Uint8Array,
  lifetime: Lifetime,
  budget: Budget = "quota",
): NewMessage {
  const digest = createHash("sha256")
    .update(`${account} ${channel} `)
    .update(body)
    .digest("base64url")
    .slice(0, 22);
  // Permanent messages may always use the headroom, which is twice the quota. A recovery needs them
  // even if the lost device has left the account over its quota.
  const quotas = budget === "headroom" || lifetime === "permanent" ? 2 : 1;
  return { account, channel, digest, body, lifetime, quotas };
}

export function cursorOf({
  seq,
  digest,
}: {
  readonly seq: number | string;
  readonly digest: string;
}): string {
  return `${seq}:${digest}`;
}

/** Returns a cursor's sequence number, which is 0 for the empty cursor at a channel's start. */
export function seqOf(cursor: string): number {
  return Number(cursor.split(":")[0]);
}

/**
 * Reads the page of messages after a cursor. If the cursor's message is gone, it returns the
 * channel's first page with `isGap` set.
 */
export async function readPage(
  database: Database,
  account: string,
  channel: string,
  cursor: string,
): Promise<LogPage> {
  const found = v.parse(pageRows, await database.query(READ, [account, channel, seqOf(cursor)]));
  if (cursor !== "" && (found[0] === undefined || cursorOf(found[0]) !== cursor))
    return { ...(await readPage(database, account, channel, "")), isGap: true };
  const last = found.findLast(({ body }) => body !== null) ?? found[0];
  return {
    messages: found.flatMap(({ body }) => body ?? []),
    cursor: last === undefined ? cursor : cursorOf(last),
    isGap: false,
    isCurrent: found.length < PAGE_MESSAGES && last === found.at(-1),
  };
}

/**
 * Deletes messages from a channel. Permanent messages always stay.
 * @param extent the cursor up to which to delete, or a range, in which only `until-truncated`
 * messages are deleted
 */
export async function truncate(
  database: Database,
  account: string,
  channel: string,
  extent: string | LogRange,
): Promise<void> {
  const cursor = typeof extent === "string" ? extent : extent.upTo;
  const upTo = [account, channel, seqOf(cursor), cursor.split(":")[1] ?? ""];
  if (typeof extent === "string") await deleteAll(database, DELETE_UP_TO_CURSOR, upTo);
  else await deleteAll(database, DELETE_RANGE, [...upTo, seqOf(extent.after)]);
}

/**
 * Deletes an account's messages below a sequence number, permanent ones included, and gives their
 * space back.
 * @param storedBefore a time in seconds. Messages stored at or after it stay
 */
export async function purge(
  database: Database,
  account: string,
  below: number,
  storedBefore: number = Number.MAX_SAFE_INTEGER,
): Promise<void> {
  await deleteAll(database, PURGE, [account, below, storedBefore]);
  await database.shrink(true);
}

/**
 * Deletes one batch of expiring messages stored before the time `before`, in seconds, and returns
 * their number.
 */
export async function expireSome(database: Database, before: number): Promise<number> {
  const sql = database.isShared ? EXPIRE_ONE_ACCOUNT : EXPIRE;
  return (await database.query(sql, [await database.nextBatch(), before])).length;
}

/**
 * Repeats a batched deletion until no rows are left. One long statement would miss its deadline,
 * and block every append.
 */
async function deleteAll(
  database: Database,
  sql: string,
  parameters: readonly (string | number)[],
): Promise<void> {
  for (;;) {
    const deleted = await database.query(sql, [await database.nextBatch(), ...parameters]);
    if (deleted.length === 0) return;
  }
}

/**
 * Builds a statement that deletes up to `$1` messages that meet `condition`, and about
 * `BATCH_BYTES` at most.
 * @param filter a `WHERE` clause that narrows the selected batch further
 */
function deleteBatch(condition: string, order: string, filter = ""): string {
  return `
    WITH batch AS (SELECT account, channel, seq, stored_at, size, digest FROM aura_messages
      WHERE ${condition} ORDER BY ${order} LIMIT $1)
    DELETE FROM aura_messages WHERE digest IN (
      SELECT digest FROM (
        SELECT digest, sum(size) OVER (ORDER BY ${order} ROWS UNBOUNDED PRECEDING) - size AS earlier
        FROM batch ${filter}
      ) sized WHERE earlier < ${BATCH_BYTES}) RETURNING seq`;
}
