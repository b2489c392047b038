/** Recognizes database connection strings, so that one is never mistaken for a folder name. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";

const SCHEMES =
  "postgres(?:ql)?|pg|pgsql|jdbc|odbc|prisma|mysql2?|mariadb|mssql|sqlserver|cockroachdb|mongodb|rediss?|libsql|sqlite3?|file|socket";
const KEYWORDS = "host|hostaddr|dbname|service|server|database|data ?source|driver|dsn|filename";
/**
 * Patterns that identify a connection string anywhere in the text. They also catch a URL that
 * `path.resolve` has mangled, as in `/app/postgres:/host/db`.
 */
const ANYWHERE = [
  new RegExp(`[\\\\/][\\s"']*(?:${SCHEMES})(?:[+:][\\w+:-]*)?:[\\\\/]`, "i"),
  /\b(?:password|pwd)\s*=/i,
  /\/\/[^/]*:[^/]*@/,
];
/**
 * Patterns that apply only if the text does not begin like a path. A scheme has at least two
 * characters, unlike a Windows drive letter.
 */
const AT_START = [
  /^[^\\/]*[\w+.-]{2}:[\\/]/,
  new RegExp(`^(?:${SCHEMES})(?:\\+\\w+)?:`, "i"),
  /^:memory:/i,
  new RegExp(`(?:^|[\\s;])(?:${KEYWORDS})\\s*=`, "i"),
  // user:password@host, and host:port/database
  /^[^\\/]*:[^\\/].*@/,
  /^[a-z\d@.-]{2,}:\d{4,5}(?:\/|$)/i,
];

/**
 * Returns true if the text looks like a connection string. It may then contain a password, so no
 * error may print it.
 * @param file the database's file name. A folder that contains this file is accepted whatever its
 * name, since an earlier release created it
 */
export function isConnectionString(text: string, file: string, cwd = "."): boolean {
  const bare = text.replace(/^[\s"'`]+/, "");
  const forms = /^(?:\.{0,2}|[a-z]:)[\\/]/i.test(bare) ? ANYWHERE : [...ANYWHERE, ...AT_START];
  return forms.some((form) => form.test(bare)) && !existsSync(resolve(cwd, text, file));
}
