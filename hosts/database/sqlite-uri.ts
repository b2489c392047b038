/** Builds the URI with which libsql opens a database file. See https://www.sqlite.org/uri.html */
import { pathToFileURL } from "node:url";

/**
 * Returns a `file:` URI that selects SQLite's own VFS. libsql's default VFS, from SQLite3 Multiple
 * Ciphers, reports a failed read as a success, so that recovery drops the rest of the log and a
 * checkpoint writes stale pages.
 * @param parameters further URI parameters, which can override the VFS
 */
export function sqliteUri(path: string, ...parameters: readonly string[]): string {
  const { host, pathname } = pathToFileURL(path);
  const vfs = process.platform === "win32" ? "win32" : "unix";
  // SQLite rejects a URI with a host, so a UNC path's host becomes part of the path.
  return `file://${host && `//${host}`}${pathname}?${[`vfs=${vfs}`, ...parameters].join("&")}`;
}
