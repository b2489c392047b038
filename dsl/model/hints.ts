/** Type level: types whose names and arguments are advice, because the compiler prints them in its errors. */
import type { StandardSchema } from "./event.ts";

export type NotGenerated = "this is the choreography: import its protocol from generated/";

/** A protocol, and not its choreography. */
export interface ProtocolFromGeneratedFolder {
  readonly name: string;
  readonly digest: string;
}

/** Any `PayloadSchema`. */
interface SchemaSuchAs<_Example> {
  readonly "~standard": StandardSchema<unknown, string>;
}

/** The constraint of a step's `schema`. The lookup keeps this alias's name out of errors. */
export type AnySchema = [SchemaSuchAs<"z.object({ … })">][0];

/** A `TypeWitness`, for which users try a schema. */
export interface WrittenAs<_Form, T> {
  readonly witness?: (value: T) => T;
}

/** No value has this type. It stands among the types of a deadline, to show how a duration is written. Its name sorts first. */
export interface ADurationSuchAs<_Examples = "30s, 5m, 2h or 3d"> {
  readonly "~hint": never;
}

/** The error for the option `Name`, where the verb has only the options `Known`. */
export type UnknownOption<
  Verb extends string,
  Known,
  Name extends string,
> = `'${Name}' is not an option of ${Verb}${[Verb, Name] extends ["broadcast", "to" | "sealed"]
  ? ": use send for one receiver"
  : Instead<Synonyms[Name & keyof Synonyms] & Known>}`;

type Instead<Name> = [Name] extends [never]
  ? ""
  : `: write ${Name extends "result" ? "result: type<T>()" : Name & string}`;

/** For a name that users try, the options that it can mean. No verb has two of them. */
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
