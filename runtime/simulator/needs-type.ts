/**
 * Infers the types of a session's params and of a device's private inputs from the actions in its
 * scripts.
 */
import type { ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import type { ScriptsByRole } from "../monitor/local-types.ts";
import type { PayloadSchema } from "../../dsl/model/event.ts";
import type { OfContract } from "../../dsl/model/actions-option.ts";
import type { GivenParams } from "../../dsl/application/protocol.ts";

/**
 * The input type of the params' schema, or else the params that all actions of `Scripts` accept.
 */
export type ParamsOf<Scripts extends ScriptsByRole> = Scripts[keyof Scripts] extends {
  readonly params: PayloadSchema<unknown, infer Input>;
}
  ? GivenParams<Needed<ContextsOf<Scripts>, "params">, Input>
  : Needed<ContextsOf<Scripts>, "params">;

/** The private inputs that a device needs to play any role of `Scripts`. */
export type InputsOf<Scripts extends ScriptsByRole> = Needed<ContextsOf<Scripts>, "device">;

/** The type of `actions` for a contract's scripts, or `unknown` for other scripts. */
export type ActionsOfScripts<Scripts> = {
  // A protocol's scripts also have an index signature, which would hide the roles.
  readonly [
    Role in keyof Scripts as "~actions" extends keyof Scripts[Role] ? "all" : never
  ]: Scripts[Role];
} extends { readonly all: OfContract<infer Actions> }
  ? Actions
  : unknown;

/** The intersection of the `Key` property over all `Contexts`, or `unknown` if none has it. */
type Needed<Contexts, Key extends string> = [ConsumerOf<Contexts, Key>] extends [
  (value: infer Value) => void,
]
  ? Value
  : unknown;

/**
 * Maps each context to a function of its `Key` property, so that inferring the parameter gives
 * their intersection.
 */
type ConsumerOf<Context, Key extends string> =
  Context extends Readonly<Record<Key, infer Value>> ? (value: Value) => void : never;

/** The union of the context types that the scripts' actions receive. */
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

/** The nodes nested directly in the steps, branches or blocks of `Node`. */
export type Inside<Node> =
  | (Node extends { readonly steps: infer Steps } ? NodesOf<Steps> : never)
  | (Node extends { readonly branches: infer Lists } ? NodesOf<Lists[keyof Lists]> : never)
  | (Node extends { readonly blocks: infer Lists } ? NodesOf<Lists[keyof Lists]> : never);

/**
 * The nodes of a literally typed list of steps. The general `ScriptBody` gives `never`, or the
 * recursion would not end.
 */
export type NodesOf<Body> = Body extends ScriptBody
  ? ScriptBody extends Body
    ? never
    : Body[number]
  : never;
