/** What the actions of scripts take: the session's parameters, and what a device brings. */
import type { ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import type { ScriptsByRole } from "../monitor/local-types.ts";
import type { PayloadSchema } from "../../dsl/model/event.ts";
import type { OfContract } from "../../dsl/model/actions-option.ts";
import type { GivenParams } from "../../dsl/application/protocol.ts";

/** The input of the params' schema, or else the params that all actions of `Scripts` can work with. */
export type ParamsOf<Scripts extends ScriptsByRole> = Scripts[keyof Scripts] extends {
  readonly params: PayloadSchema<unknown, infer Input>;
}
  ? GivenParams<Needed<ContextsOf<Scripts>, "params">, Input>
  : Needed<ContextsOf<Scripts>, "params">;

/** What a device brings, whatever roles of `Scripts` it plays. */
export type InputsOf<Scripts extends ScriptsByRole> = Needed<ContextsOf<Scripts>, "device">;

/** The actions that the roles of a contract pass; `unknown` for other scripts. */
export type ActionsOfScripts<Scripts> = {
  // A protocol's scripts also have an index signature, which would hide the roles.
  readonly [
    Role in keyof Scripts as "~actions" extends keyof Scripts[Role] ? "all" : never
  ]: Scripts[Role];
} extends { readonly all: OfContract<infer Actions> }
  ? Actions
  : unknown;

/** What is under `Key` in all of `Contexts` at once; anything, where none of them has it. */
type Needed<Contexts, Key extends string> = [Asking<Contexts, Key>] extends [
  (value: infer Value) => void,
]
  ? Value
  : unknown;

/** A function for each context: the compiler infers the intersection of what they all take. */
type Asking<Context, Key extends string> =
  Context extends Readonly<Record<Key, infer Value>> ? (value: Value) => void : never;

/** What each action of the scripts is given. */
type ContextsOf<Scripts extends ScriptsByRole> = {
  readonly [Role in keyof Scripts]: ContextIn<NodesOf<Scripts[Role]["steps"]>>;
}[keyof Scripts];

type ContextIn<Node> = Node extends ScriptNode
  ?
      | ContextOf<Node[keyof Node & ("payload" | "action" | "decide" | "params")]>
      | (Node extends { readonly accept: (payload: never, context: infer Context) => unknown }
          ? Context
          : never)
      | ContextIn<Inside<Node>>
  : never;

type ContextOf<Action> = Action extends (context: infer Context) => unknown ? Context : never;

/** The nodes in the lists of `Node`. */
type Inside<Node> =
  | (Node extends { readonly steps: infer Steps } ? NodesOf<Steps> : never)
  | (Node extends { readonly branches: infer Lists } ? NodesOf<Lists[keyof Lists]> : never)
  | (Node extends { readonly blocks: infer Lists } ? NodesOf<Lists[keyof Lists]> : never);

/** The nodes of lists of which the type knows them; of any script, they would have no end. */
type NodesOf<Body> = Body extends ScriptBody
  ? ScriptBody extends Body
    ? never
    : Body[number]
  : never;
