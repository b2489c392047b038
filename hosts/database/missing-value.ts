/**
 * Warns of a database location that was built from a missing value. Such text is a valid name for a
 * folder or a schema, so the program would silently begin with an empty store.
 */
import { isPostgresUrl } from "./connection.ts";
import { warn } from "../../runtime/warning.ts";

/** Each pattern is matched against one segment of a path. */
const MISSING_VALUES = [
  // JavaScript's text for a value that is no string.
  /^(?:undefined|null)(?=$|\.)|(?<=[-_.])undefined(?=$|\.)/,
  /\[object \w+\]/,
  // A variable that no shell or deployment tool has expanded.
  /^\$[a-z_]\w*|\$[A-Z_][A-Z\d_]*\b|\$\{.*\}|\$\(.*\)|\{\{.*\}\}/,
  /%[A-Z_]{3}[A-Z\d_]*%/,
];

/**
 * Warns if a folder's path, or the `schema` of a PostgreSQL URL, has the text of a missing value.
 * In any other part of a URL, such text makes the connection fail.
 * @param option the subject of the warning, such as "The option store"
 */
export function warnOfMissingValue(option: string, location: string): void {
  const isUrl = isPostgresUrl(location);
  const names = isUrl
    ? new URLSearchParams(/\?([^#]*)/.exec(location)?.[1]).getAll("schema")
    : location.split(/[\\/]/);
  const [text] = names.flatMap((name) =>
    MISSING_VALUES.flatMap((form) => form.exec(name.trim())?.[0] ?? []),
  );
  if (text === undefined) return;
  warn(
    `${option} contains "${text}", which looks like a missing value or an unexpanded variable. It is used as the name of a ${isUrl ? "schema" : "local folder"}. Check the value that you pass. Data that is already stored under this name does not move when you correct it.`,
    { code: "AURA_STORE_MISSING_VALUE" },
  );
}
