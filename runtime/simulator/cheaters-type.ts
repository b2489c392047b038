/**
 * Infers the types of a trial's `cheaters` and `free` from its scripts. The scripts of a generated
 * protocol name their choreography, and a script that is imported by itself lists its steps.
 */
import type { OfChoreography } from "../../dsl/model/actions-option.ts";
import type { Awaitable } from "../../dsl/model/action.ts";
import type { InputOf } from "../../dsl/model/event.ts";
import type { HasSecret, Secret } from "../../dsl/model/secret.ts";
import type { MessagesOfRole } from "../../dsl/projection/actions-type.ts";
import type { Script, ScriptBody } from "../../dsl/projection/script.ts";
import type { Facts } from "../interpreter/instruction.ts";
import type { ScriptsByRole } from "../monitor/local-types.ts";
import type { Inside, NodesOf } from "./needs-type.ts";

/** A trial's cheaters: by role, by the cheater's name, and by step. */
export type CheatersOf<Scripts extends ScriptsByRole> = {
  readonly [Role in RolesOf<Scripts>]?: Readonly<
    Record<string, CheatsAt<MessagesOf<Scripts[Role], Role>>>
  >;
};

/** The names of the messages that any role sends. */
export type MessageNames<Scripts extends ScriptsByRole> = {
  readonly [Role in RolesOf<Scripts>]: MessagesOf<Scripts[Role], Role>["name"];
}[RolesOf<Scripts>];

/** The named roles. A protocol's scripts also have an index signature, which would hide them. */
export type RolesOf<Scripts> = [NamedKeys<Scripts>] extends [never]
  ? keyof Scripts & string
  : NamedKeys<Scripts> & keyof Scripts & string;

type NamedKeys<T> = keyof { [Key in keyof T as string extends Key ? never : Key]: unknown };

/** A message that a role sends. Its payload is `unknown` if the types do not show it. */
interface Message<Name extends string = string, Payload = unknown, Context = unknown> {
  readonly name: Name;
  readonly payload: Payload;
  readonly context: Context;
}

type CheatsAt<Messages extends Message> = [Messages] extends [never]
  ? Readonly<Record<string, never>>
  : { readonly [M in Messages as M["name"]]?: Cheat<M["payload"], M["context"]> };

type Cheat<Payload, Context> = unknown extends Payload
  ? Untyped["cheat"]
  : (
      honest: Revealed<Payload>,
      context: unknown extends Context ? Facts : Context,
    ) => Awaitable<Payload>;

/** A cheater reads the content of each secret field. */
type Revealed<T> =
  true extends HasSecret<T>
    ? T extends Secret<infer Content>
      ? Revealed<Content>
      : { [Key in keyof T]: Revealed<T[Key]> }
    : T;

/** The parameters of a method are bivariant, so that an author can annotate them. */
interface Untyped {
  cheat(honest: unknown, context: object & Facts): unknown;
}

/**
 * The `infer` hides the first type from `Extract`. Otherwise the compiler seeks the result's
 * constraint by projecting an unknown choreography, which takes millions of instantiations.
 */
type MessagesOf<S extends Script, Role extends string> = (
  "~choreography" extends keyof S
    ? S extends OfChoreography<infer G>
      ? MessagesOfRole<Role, G>
      : never
    : MessagesInScript<S, "">
) extends infer Messages
  ? Extract<Messages, Message>
  : never;

type MessagesInScript<S extends Script, Path extends string> = ScriptBody extends S["steps"]
  ? Message<`${Path}${string}`>
  : MessagesAt<NodesOf<S["steps"]>, Path>;

type MessagesAt<Node, Path extends string> = Node extends {
  readonly instruction: "WriteToLedger";
  readonly label: infer L extends string;
  readonly event: infer E;
  readonly payload: (context: infer Context) => unknown;
}
  ? Message<`${Path}${L}`, InputOf<E>, Context>
  : Node extends {
        readonly label: infer L extends string;
        readonly script: infer Callee extends Script;
      }
    ? MessagesInScript<Callee, `${Path}${L}.`>
    : MessagesAt<Inside<Node>, Path>;
