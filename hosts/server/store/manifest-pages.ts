/** Reads the manifests of many sessions in pages. A manifest may have megabytes, so a page is bounded in rows and in bytes. */
import type { KeyRange, KeyedManifest, SessionTables, StoredManifest } from "./session-tables.ts";

/**
 * The row limit of a page. It keeps each query short, so that none holds up a checkpoint or a
 * vacuum.
 */
const PAGE_ROWS = 500;
/** The size limit of a page, which ends with the manifest that reaches it. */
const PAGE_BYTES = 4 * 1024 * 1024;
/**
 * The minimum number of rows in pages after the first. A caller that asks for few entries but
 * filters most of them out would otherwise need many tiny queries.
 */
const MIN_FURTHER_ROWS = 32;

/**
 * Extends a query with each session's `version`, `kind` and manifest (the column `head`), stopping
 * when the page is full. SQLite and PostgreSQL both know a manifest's length without reading it.
 * @param rows a query with a limit that selects the `id` of sessions of the service `$1`
 * @param order the `ORDER BY` expression for those rows
 */
export function withManifests(rows: string, order: string): string {
  // Use subqueries, because with stale statistics a join may read all of the service's sessions.
  const own = (column: string): string =>
    `(SELECT ${column} FROM aura_sessions WHERE service = $1 AND id = page.id)`;
  return `
    SELECT page.*, ${own("version")} AS version, ${own("kind")} AS kind, ${own("head")} AS head
    FROM (
      SELECT page.*, sum(size) OVER (ORDER BY ${order} ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS earlier
      FROM (SELECT page.*, ${own("length(head)")} AS size FROM (${rows}) AS page) AS page
    ) AS page
    WHERE coalesce(earlier, 0) < ${PAGE_BYTES} ORDER BY ${order}`;
}

/** Yields all pages of a query that lists manifests by session id. */
export async function* pagesOf(
  page: SessionTables["list"],
): AsyncIterable<readonly StoredManifest[]> {
  for (let last: string | undefined = ""; last !== undefined;) {
    const rows = await page(last, PAGE_ROWS);
    yield rows;
    last = isFull(rows, PAGE_ROWS) ? rows.at(-1)?.id : undefined;
  }
}

/** Yields all index keys in a range, in pages. The range's `limit` only sets the page size. */
export async function* indexPagesOf(
  tables: SessionTables,
  range: KeyRange,
): AsyncIterable<readonly KeyedManifest[]> {
  const { isReversed } = range;
  let { above, below } = range;
  for (let limit = Math.min(range.limit, PAGE_ROWS); ; limit = Math.max(limit, MIN_FURTHER_ROWS)) {
    const page = await tables.indexed({ above, below, isReversed, limit });
    yield page;
    const rows = page.map(({ row }) => row);
    const last = page.at(-1)?.key;
    if (last === undefined || !isFull(rows, limit)) return;
    if (isReversed) below = last;
    else above = last;
  }
}

function isFull(rows: readonly (StoredManifest | undefined)[], limit: number): boolean {
  const bytes = rows.reduce((sum, row) => sum + (row?.head.length ?? 0), 0);
  return rows.length >= limit || bytes >= PAGE_BYTES;
}
