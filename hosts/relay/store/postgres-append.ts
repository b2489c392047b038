/**
 * Appends a group of messages to PostgreSQL in one statement, so that a process that is paused
 * holds no lock.
 */
import { ROW_BYTES } from "../../database/connection.ts";
import type { PostgresPool } from "../../database/postgres-pool.ts";
import { RESERVE_BYTES } from "./database.ts";
import type { Appended, NewMessage } from "./database.ts";

/**
 * The statement that appends a group. `$8` is the time, and the other parameters are arrays with an
 * entry per message: `$1` account, `$2` channel, `$3` digest, `$4` lifetime, `$5` body, `$6` size,
 * `$7` the 1-based index of the account's next message or null, and `$9` the multiple of the quota
 * that it may use.
 *
 * `locked` locks the accounts' rows until the commit, so no reader sees a sequence number before a
 * lower one. `judged` goes through each account's messages in order (`place` is the index), and
 * marks each as stored, duplicate or over the quota. `stored` inserts the messages, and `charged`
 * updates the accounts. A revoked account yields no rows.
 *
 * The lock returns a row's latest state, while messages are read as of the statement's start. An
 * account is `raced` if another append came in between, and its `previous` is then unknown (-1).
 */
const APPEND = `
  WITH RECURSIVE locked AS (
    SELECT name, quota, used, last_seq FROM aura_accounts
    WHERE name = ANY ($1::text[]) AND token_hash IS NOT NULL ORDER BY name COLLATE "C" FOR UPDATE
  ), judged AS (
    SELECT name, quota, quota - used AS space, last_seq AS seq, 0 AS place, array_position($1, name) AS next, '' AS status,
      last_seq <> (SELECT last_seq FROM aura_accounts WHERE name = locked.name) AS raced
    FROM locked
    UNION ALL
    SELECT name, quota, space - size * (verdict = 'stored')::int, seq + (verdict = 'stored')::int, next, ($7::int[])[next], verdict, raced
    FROM judged, LATERAL (SELECT ($6::int[])[next] AS size) sized, LATERAL (SELECT CASE
      WHEN (SELECT true FROM aura_messages WHERE digest = ($3::text[])[next]) THEN 'duplicate'
      WHEN size - CASE ($4::text[])[next] WHEN 'permanent' THEN ${RESERVE_BYTES} ELSE 0 END
        > space + quota * (($9::int[])[next] - 1) THEN 'quota'
      ELSE 'stored' END AS verdict OFFSET 0) verdicts
    WHERE next IS NOT NULL
  ), stored AS (
    INSERT INTO aura_messages (account, channel, seq, digest, lifetime, stored_at, size, body)
    SELECT name, ($2::text[])[place], seq, $3[place], $4[place], $8, $6[place], ($5::bytea[])[place]
    FROM judged WHERE status = 'stored'
    ON CONFLICT (digest) DO NOTHING RETURNING account, seq, size, digest
  ), charged AS (
    UPDATE aura_accounts SET (used, last_seq) = (SELECT used + sum(size), max(seq) FROM stored WHERE account = name)
    WHERE name = ANY (ARRAY(SELECT account FROM stored))
  )
  SELECT $3[place] AS digest, seq::float8,
    CASE WHEN status = 'stored' AND $3[place] NOT IN (SELECT digest FROM stored) THEN 'duplicate' ELSE status END AS status,
    CASE WHEN raced THEN -1 ELSE coalesce(
      lag(seq) OVER (PARTITION BY name, $2[place], status ORDER BY place),
      (SELECT seq FROM aura_messages WHERE account = name AND channel = $2[place] ORDER BY seq DESC LIMIT 1),
      0) END::float8 AS previous
  FROM judged WHERE place > 0`;
const COLUMNS: readonly (keyof NewMessage)[] = ["account", "channel", "digest", "lifetime", "body"];
const REVOKED: Appended = { status: "revoked", seq: 0, previous: 0 };

/**
 * Stores the messages, which must be sorted by account, and returns a result for each. Of equal
 * messages in one group, the first is stored and the others are duplicates.
 */
export async function appendMessages(
  pool: PostgresPool,
  messages: readonly NewMessage[],
  now: number,
): Promise<readonly Appended[]> {
  const distinct = new Map<string, NewMessage>();
  for (const message of messages)
    if (!distinct.has(message.digest)) distinct.set(message.digest, message);
  const results = new Map<string, Appended>();
  const append = async (group: readonly NewMessage[]): Promise<void> => {
    const values = [
      ...COLUMNS.map((column) => group.map((message) => message[column])),
      group.map(({ body }) => body.length + ROW_BYTES),
      group.map(({ account }, at) => (group[at + 1]?.account === account ? at + 2 : null)),
      now,
      group.map(({ quotas }) => quotas),
    ];
    // Taking the account's lock is written to the WAL, so even the commit of a duplicate waits for
    // a synchronous standby.
    const rows = await pool.query<Appended & { digest: string }>(APPEND, values, "write");
    for (const { digest, ...result } of rows) results.set(digest, result);
  };
  await append([...distinct.values()]);
  // Retry the quota refusals of raced accounts. If the other process has just stored the same
  // message, the statement did not see it as a duplicate, and so counted its size twice.
  const racedRefusals = [...distinct.values()].filter(
    ({ digest }) => results.get(digest)?.status === "quota" && results.get(digest)?.previous === -1,
  );
  if (racedRefusals.length > 0) await append(racedRefusals);
  return messages.map(({ digest }) => {
    const result = results.get(digest) ?? REVOKED;
    if (result.status === "stored") results.set(digest, { ...result, status: "duplicate" });
    return result;
  });
}
