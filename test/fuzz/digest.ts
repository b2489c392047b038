/** What the functions of a fuzzed program compute. Programs that are written as source import it too. */
import { everyone } from "../../dsl/model/role.ts";
import { sha256Hex } from "../../runtime/crypto/hash.ts";
import { show } from "../../runtime/event/show.ts";

/** A value without what only a ledger can know: the hashes of the events that were collected. */
export function valueText(value: unknown): string {
  return show(value).replaceAll(/hash: "\w+", /g, "");
}

/** What a call's `inputs` give. */
type Inputs = { readonly text?: string } | undefined;

/** What an action at `at` makes of what it is given. */
export function digest(label: string, at: string): (known: object) => string {
  const kinds = at === everyone ? /^A\d/ : /^[AP]\d/;
  return (known) => {
    const facts = Object.entries(known).filter(([name]) => kinds.test(name));
    // Not all are told of each turn: what everyone computes does not count them.
    const turn =
      at === everyone ? "" : valueText([Reflect.get(known, "turn"), Reflect.get(known, "last")]);
    const device = at === everyone ? undefined : (Reflect.get(known, "device") as Inputs);
    const own = [device?.text, Reflect.get(known, "member") as unknown].join("");
    const text = `${valueText(Object.fromEntries(facts))} ${String(Reflect.get(known, "to"))} ${turn}${own}`;
    return `${label} ${sha256Hex(new TextEncoder().encode(text)).slice(0, 6)}`;
  };
}

/** One of `names`, by what is known. */
export function oneOf<const Name>(
  names: readonly Name[],
  label: string,
  at: string,
  known: object,
) {
  return names[Number.parseInt(digest(label, at)(known).slice(-6), 16) % names.length] as Name;
}
