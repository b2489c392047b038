/** Random contracts with messages of every kind, families and nested calls, of which some steps are sealed. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";

type Roles = Readonly<Record<string, "one" | "many">>;

export interface Contract {
  readonly roles: Roles;
  /** It exports `deal`, and never says `sealed: false`. */
  readonly source: string;
}

export const IMPORTS = `import { choreography, many, one, type } from "../../dsl/index.ts";
import { text } from "../../runtime/schema.ts";
import { read, write } from "../../test/fuzz/sealing/witness.ts";
`;

export function randomContract(seed: number): Contract {
  const chance = new Chance(seed, "sealing");
  const roles: Roles = {
    shop: "one",
    customer: "one",
    ...(chance.happens(0.5) && { bank: "one" }),
    ...(chance.happens(0.5) && { crowd: "many" }),
  };
  const declared: string[] = [];
  declare("deal", roles, chance, declared);
  return { roles, source: declared.join("\n") };
}

/** Makes the choice that the errors offer last. */
export function opened(source: string): string {
  return source.replaceAll(/rerun: false(?:, sealed: true)?/g, "rerun: false, sealed: false");
}

function declare(name: string, roles: Roles, chance: Chance, declared: string[]): void {
  const steps = Array.from({ length: 1 + chance.below(3) }, (_, index) =>
    name.length < "deal00".length && chance.happens(0.3)
      ? call(`C${index}`, `${name}${index}`, roles, chance, declared)
      : message(`M${index}`, roles, chance),
  );
  if (chance.happens(0.3)) steps.push(...passOn(name, roles, declared));
  for (const role of Object.keys(roles))
    steps.push([`R${role}`, `.local("R${role}", { at: "${role}", action: read })`]);
  const kinds = Object.entries(roles).map(([role, kind]) => `${role}: ${kind}`);
  const header = `roles: { ${kinds.join(", ")} }, session: "${steps.map(([label]) => label).join(" . ")}", within: "1m", device: type<string>(), rerun: false${chance.happens(0.4) ? ", sealed: true" : ""}`;
  const chain = steps.map(([, code]) => `\n  ${code}`).join("");
  declared.push(
    `export const ${name} = choreography("${name}", { ${header} })${chain}\n  .returns("nothing");`,
  );
}

/** One role makes a value, and passes it as params to a call in which it is alone. */
function passOn(name: string, roles: Roles, declared: string[]): [string, string][] {
  const role = Object.keys(roles).find((each) => roles[each] === "one");
  declared.push(
    `export const ${name}Alone = choreography("${name}Alone", { roles: { ${role}: one }, session: "Use", params: type<{ value: string }>() }).local("Use", { at: "${role}", action: () => 1 }).returns("nothing");`,
  );
  return [
    ["Own", `.local("Own", { at: "${role}", action: write })`],
    [
      "Pass",
      `.call("Pass", { choreography: ${name}Alone, roles: { ${role}: "${role}" }, params: ({ Own }) => ({ value: Own }) })`,
    ],
  ];
}

function shuffled(roles: Roles, chance: Chance): string[] {
  const ranked = Object.keys(roles).map((role) => [role, chance.below(1000)] as const);
  return ranked.toSorted((a, b) => a[1] - b[1]).map(([role]) => role);
}

function message(label: string, roles: Roles, chance: Chance): [string, string] {
  const [by = "", to = ""] = shuffled(roles, chance);
  const isAddressed = chance.happens(0.7);
  const isOfAll = roles[by] === "many" && chance.happens(0.7);
  const first = (role: string) => `({ participants }) => participants.${role}[0] ?? ""`;
  const options = [
    `by: "${by}"`,
    isOfAll ? 'atLeast: "all"' : roles[by] === "many" && `only: ${first(by)}`,
    isAddressed && `to: "${to}"`,
    isAddressed && roles[to] === "many" && chance.happens(0.3) && `toOnly: ${first(to)}`,
    isAddressed && chance.happens(0.5) && "sealed: true",
    chance.happens(0.85) && "schema: text(), payload: write",
  ].filter((option) => option !== false);
  const verbs = isOfAll ? ["collect", "distribute"] : ["broadcast", "send"];
  return [
    `${label}${isOfAll ? "*" : ""}`,
    `.${verbs[Number(isAddressed)]}("${label}", { ${options.join(", ")} })`,
  ];
}

function call(
  label: string,
  name: string,
  roles: Roles,
  chance: Chance,
  declared: string[],
): [string, string] {
  const players = shuffled(roles, chance).slice(0, 2 + chance.below(3));
  const each = players.find((role) => roles[role] === "many" && chance.happens(0.5));
  const kindOf = (role: string) => (role === each ? "one" : (roles[role] ?? "one"));
  declare(name, Object.fromEntries(players.map((role) => [role, kindOf(role)])), chance, declared);
  const mapping = players.map((role) => `${role}: "${role}"`).join(", ");
  const split = each === undefined ? "" : `, each: "${each}", atLeast: "all", within: "10m"`;
  return [
    `${label}${each === undefined ? "" : "*"}`,
    `.call("${label}", { choreography: ${name}, roles: { ${mapping} }, params: () => ({})${split} })`,
  ];
}
