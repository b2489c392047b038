/** The actions of the random contracts, which note the payloads that each party has written or been given. */

interface Context {
  /** The party's name. */
  readonly device: string;
}

export const known = new Map<string, Set<string>>();
let count = 0;

export function payloadsIn(text: string): readonly string[] {
  return text.match(/payload-\d+-end/g) ?? [];
}

export function write({ device }: Context): string {
  count += 1;
  return note(device, `payload-${count}-end`);
}

/** Notes the values of all earlier steps, which are those that the role's type has. */
export function read(context: Context): string {
  note(
    context.device,
    JSON.stringify(Object.entries(context).filter(([key]) => /^[A-Z]/.test(key))),
  );
  return "read";
}

function note(party: string, text: string): string {
  known.set(party, new Set([...(known.get(party) ?? []), ...payloadsIn(text)]));
  return text;
}
