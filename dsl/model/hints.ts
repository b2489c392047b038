/**
 * Types that improve compiler errors. Their names and type arguments are advice to the user,
 * because the compiler prints them.
 */
import type { StandardSchema } from "./event.ts";

export type NotGenerated = "this is the choreography: import its protocol from generated/";

/**
 * Matches a generated protocol but not a choreography. Its name tells the user where to import
 * from.
 */
export interface ProtocolFromGeneratedFolder {
  readonly name: string;
  readonly digest: string;
}

/** Matches any `PayloadSchema`. `_Example` appears in the compiler's error. */
interface SchemaSuchAs<_Example> {
  readonly "~standard": StandardSchema<unknown, string>;
}

/** The constraint of a step's `schema`. The lookup keeps this alias's name out of errors. */
export type AnySchema = [SchemaSuchAs<"z.object({ … })">][0];

/**
 * A `TypeWitness` whose error shows the expected form (`_Form`) to users who pass a schema instead.
 */
export interface WrittenAs<_Form, T> {
  readonly witness?: (value: T) => T;
}

/**
 * An uninhabited member of a deadline's union type, which shows in errors how to write a duration.
 * Its name is chosen to sort first.
 */
export interface ADurationSuchAs<_Examples = "30s, 5m, 2h or 3d"> {
  readonly "~hint": never;
}

/**
 * The error message for an unknown option `Name` of `Verb`. It suggests the synonym among the valid
 * options `Known`, if there is one.
 */
export type UnknownOption<
  Verb extends string,
  Known,
  Name extends string,
> = `'${Name}' is not an option of ${Verb}${[Verb, Name] extends [
  "broadcast" | "collect",
  "to" | "sealed" | "encrypted",
]
  ? `, which every role reads: use ${Verb extends "collect" ? "distribute" : "send"}, with sealed: true if it is private`
  : Instead<Synonyms[Name & keyof Synonyms] & Known>}`;

type Instead<Name> = [Name] extends [never]
  ? ""
  : `: write ${Name extends "result" ? "result: type<T>()" : Name & string}`;

/**
 * Maps option names that users commonly guess to the real options. No verb has two options from the
 * same entry.
 */
interface Synonyms {
  readonly from: "by";
  readonly sender: "by";
  readonly at: "by";
  readonly by: "at";
  readonly role: "by" | "at";
  readonly receiver: "to";
  readonly timeout: "within" | "epochs";
  readonly deadline: "within";
  readonly within: "epochs";
  readonly duration: "epochs";
  readonly type: "schema" | "result";
  readonly schema: "result";
  readonly result: "schema";
  readonly action: "payload" | "decide";
  readonly payload: "action";
  readonly encrypted: "sealed";
  readonly optional: "onTimeout";
  readonly quorum: "atLeast";
  readonly max: "atMost";
  readonly commit: "commits";
  readonly date: "until";
  readonly interrupt: "interrupts";
}

/**
 * A hint that the compiler prints among the valid values of `by`. It is a pattern type so that
 * editors do not offer it as a completion.
 */
export type NeedsOnly<Families> = [Families] extends [never]
  ? never
  : `for a family, add the option 'only' to select one member${string}`;

/**
 * The values of `by` that the session type allows, given its sender `Expected`. If that is a
 * family, the `NeedsOnly` hint is added. A step without `only` cannot name a family, so the
 * compiler then prints the hint as the only valid value.
 */
export type ExpectedSender<Expected, Families> = Expected | NeedsOnly<Expected & Families>;

/** A hint that the compiler prints beside the first label of a part that has nested parts. */
export type OuterBuilderHint =
  `inside a nested branch, block or loop, use that function's own parameter${string}`;

/** The error for a value that a shared function cannot read. The compiler truncates a much longer one. */
export type ViewSentence =
  "this label is misspelt, private or a View, and only Agreed values are here. Read a distribute at its receiver. After a collect, add a step with combines if all quorums give one value, or with pins, whose sender picks the quorum";
