/**
 * Queries on stored messages. A cursor names a message by sequence number and digest, so one from a restored, emptied or
 * different database is recognised as a gap and never skips anything.
 */
import { createHash } from "node:crypto";
import * as v from "valibot";
import type { Lifetime, LogPage } from "../../network/log/log-client.ts";
import type { Database, NewMessage } from "./database.ts";

/** Four seconds at 128 kbit/s. A page ends with the message that reaches this size. */
const PAGE_BYTES = 64 * 1024;
const PAGE_MESSAGES = 64;
const EXPIRY_BATCH = 1000;

/** One statement, so that the cursor's check and the page see the same snapshot. Bodies beyond the page are not read. */
const READ = `
  SELECT seq, digest, CASE WHEN seq > $3 AND earlier < ${PAGE_BYTES} THEN
      (SELECT body FROM aura_messages m WHERE m.digest = sized.digest) END AS body
  FROM (
    SELECT seq, digest, sum(CASE WHEN seq > $3 THEN size ELSE 0 END) OVER (ORDER BY seq) - size AS earlier
    FROM (SELECT seq, digest, size FROM aura_messages
      WHERE account = $1 AND channel = $2 AND seq >= $3 ORDER BY seq LIMIT ${PAGE_MESSAGES}) candidates
  ) sized ORDER BY seq`;
const TRUNCATE = `
  DELETE FROM aura_messages WHERE account = $1 AND channel = $2 AND lifetime <> 'permanent'
    AND seq <= (SELECT seq FROM aura_messages WHERE digest = $4 AND seq = $3 AND account = $1 AND channel = $2)`;
/** One account per statement: locking several could deadlock with an append. */
const EXPIRE = `
  WITH oldest AS (SELECT account, digest FROM aura_messages
    WHERE lifetime = 'retention' AND stored_at < $1 ORDER BY stored_at LIMIT ${EXPIRY_BATCH})
  DELETE FROM aura_messages
  WHERE digest IN (SELECT digest FROM oldest WHERE account = (SELECT min(account) FROM oldest)) RETURNING seq`;

const rows = v.array(
  v.object({
    seq: v.union([v.number(), v.string()]),
    digest: v.string(),
    body: v.nullable(
      v.union([
        v.instance(Uint8Array),
        v.pipe(
          v.instance(ArrayBuffer),
          v.transform((buffer) => new Uint8Array(buffer)),
        ),
      ]),
    ),
  }),
);

export function newMessage(
  account: string,
  channel: string,
  body: Uint8Array,
  lifetime: Lifetime,
): NewMessage {
  const digest = createHash("sha256")
    .update(`${account} ${channel} `)
    .update(body)
    .digest("base64url")
    .slice(0, 22);
  return { account, channel, digest, body, lifetime };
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

export function seqOf(cursor: string): number {
  return Number(cursor.split(":")[0]);
}

export async function readPage(
  database: Database,
  account: string,
  channel: string,
  cursor: string,
): Promise<LogPage> {
  const found = v.parse(rows, await database.query(READ, [account, channel, seqOf(cursor)]));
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

export async function truncate(
  database: Database,
  account: string,
  channel: string,
  cursor: string,
): Promise<void> {
  await database.query(TRUNCATE, [account, channel, seqOf(cursor), cursor.split(":")[1] ?? ""]);
}

/** Deletes some of the messages stored before that second, and returns how many. */
export async function expireSome(database: Database, before: number): Promise<number> {
  return (await database.query(EXPIRE, [before])).length;
}
