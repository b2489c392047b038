/**
 * The types of private results, which `.returns({ ROLE: LABEL })` declares. A choreography's type
 * has one string for its result: a label, `"nothing"`, or for private results a union such as
 * `"reader: Open" | "clerk: Done"`.
 */
import type { Unmarked } from "./action.ts";

/** Matches the result of a choreography with private results. */
export type Private = `${string}: ${string}`;

/** The result of a choreography, from the argument `L` of `returns`. */
export type ResultNamed<L> = L extends string
  ? L
  : { readonly [Role in keyof L]: `${Role & string}: ${L[Role] & string}` }[keyof L];

/** The roles that have one of the private results `Result`. */
export type NamedRole<Result> = Result extends `${infer Role}: ${string}` ? Role : never;

/** The label of the private result of `Role`, or `never` if it has none. */
export type PrivateLabel<Result, Role> = Result extends `${Role & string}: ${infer L}` ? L : never;

/**
 * The private result of each role in the union `Role`, which is `undefined` for a role that has
 * none. `Facts` holds each role's values by label.
 */
export type PrivateValue<Facts, Result, Role> = Role extends NamedRole<Result> & keyof Facts
  ? Unmarked<Facts[Role][PrivateLabel<Result, Role> & keyof Facts[Role]]>
  : undefined;
