/** Returns a copy of `fields` without the properties whose value is `undefined`. */
export function present<Fields extends object>(
  fields: Fields,
): { readonly [K in keyof Fields]?: Exclude<Fields[K], undefined> };
export function present(fields: Readonly<Record<string, unknown>>): object {
  const found: Record<string, unknown> = {};
  for (const key of Object.keys(fields)) if (fields[key] !== undefined) found[key] = fields[key];
  return found;
}
