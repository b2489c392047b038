/**
 * Infers the type of a role's outcome from its script: the result, and the role's values at the
 * end. `S` is the script's type and `Node` a union of its nodes. If `S` does not list its steps
 * (`ScriptBody extends S["steps"]`), the types fall back to `Facts` and `unknown`.
 */
import type { Collected } from "../../../dsl/model/action.ts";
import type { Blame } from "../../../dsl/errors/errors.ts";
import type { AnyEvent, PayloadOf } from "../../../dsl/model/event.ts";
import type { Script, ScriptBody } from "../../../dsl/projection/script.ts";
import type { Facts } from "../../interpreter/instruction.ts";

/**
 * The outcome of a role that has completed.
 * @tier advanced
 */
export interface Outcome<S extends Script = Script> {
  /** The choreography's result. */
  readonly result: ResultOf<S>;
  /** The role's values by label, including those that are private to this device. */
  readonly facts: FactsOf<S>;
  /** The devices that were blamed during the session, with evidence. */
  readonly blamed: readonly Blame[];
}

/** The values that the role of script `S` ends with, by label. Those of a branch that was not taken are `undefined`. @tier advanced */
export type FactsOf<S extends Script> = ScriptBody extends S["steps"]
  ? Facts
  : {
      readonly [L in LabelOf<ValueNodes<S>>]:
        | ValueAt<ValueNodes<S>, L>
        | (L extends LabelOf<Always<S["steps"][number]>> ? never : undefined);
    };

/** The result of script `S`: the value under the label of its `Return`. @tier advanced */
export type ResultOf<S extends Script> = ScriptBody extends S["steps"]
  ? unknown
  :
      | Returned<Always<S["steps"][number]>, FactsOf<S>>
      // A branch that returns always has the value that it returns.
      | Returned<
          Perhaps<S["steps"][number]>,
          { readonly [L in LabelOf<ValueNodes<S>>]: ValueAt<ValueNodes<S>, L> }
        >;

/** The value of the `Return` nodes among `Node`. A `Return` without a label gives `undefined`. */
type Returned<Node, Values> = Node extends { readonly instruction: "Return" }
  ? Node extends { readonly label: infer L extends keyof Values }
    ? Values[L]
    : Node extends { readonly label: string }
      ? unknown
      : undefined
  : never;

/**
 * The nodes that are always performed, including those inside loops and parallel blocks. A `Fork`
 * with `first` is a race, whose blocks may not finish.
 */
type Always<Node> = Node extends { readonly instruction: "Loop"; readonly steps: infer Steps }
  ? Always<NodesOf<Steps>>
  : Node extends { readonly instruction: "Fork"; readonly blocks: infer Blocks }
    ? Node extends { readonly first: string }
      ? never
      : Always<NodesOf<Blocks[keyof Blocks]>>
    : Node extends { readonly instruction: "Branch" }
      ? never
      : Node;

/** The nodes that are performed only in some branches or race blocks. */
type Perhaps<Node> = Node extends { readonly instruction: "Loop"; readonly steps: infer Steps }
  ? Perhaps<NodesOf<Steps>>
  : Node extends { readonly instruction: "Fork"; readonly blocks: infer Blocks }
    ?
        | Perhaps<NodesOf<Blocks[keyof Blocks]>>
        | (Node extends { readonly first: string } ? Always<NodesOf<Blocks[keyof Blocks]>> : never)
    : Node extends { readonly instruction: "Branch"; readonly branches: infer Branches }
      ? Always<NodesOf<Branches[keyof Branches]>> | Perhaps<NodesOf<Branches[keyof Branches]>>
      : never;

/** The nodes of a body, if its type lists them. */
type NodesOf<Body> = Body extends ScriptBody
  ? ScriptBody extends Body
    ? never
    : Body[number]
  : never;

/**
 * The nodes of the script `S` that give the role a value. A family member's own write is part of
 * its collect.
 */
type ValueNodes<S extends Script> = WithValue<
  Always<S["steps"][number]> | Perhaps<S["steps"][number]>
>;

/**
 * Excludes the nodes that give no value of their own: control flow, writes with a separate event
 * for each member of a family (`toEach`), and a member's write to a collect. A `toEach` write does
 * give a value if a single device sends it to one selected member (`toOnly` without `only`).
 */
type WithValue<Node> = Exclude<
  Node,
  | { readonly instruction: "Return" | "WaitEpochs" | "Again" | "Abort" | "AwaitAbort" }
  | { readonly instruction: "WriteToLedger"; readonly toEach: string; readonly toOnly?: never }
  | { readonly instruction: "WriteToLedger"; readonly toEach: string; readonly only: unknown }
  | {
      readonly instruction: "WriteToLedger";
      readonly label: LabelOf<Extract<Node, { readonly instruction: "AwaitThreshold" }>>;
    }
>;

type LabelOf<Node> = Node extends { readonly label: infer L extends string } ? L : never;

/**
 * The type of the value under the label `L`. A pin, which rebroadcasts a `collect`, has the value
 * of that `collect`.
 */
type ValueAt<Node, L extends string> =
  Extract<Node, { readonly label: L }> extends infer At
    ? At extends { readonly pins: infer Of extends string }
      ? ValueAt<Node, Of> | IfAbsent<At>
      : ValueOf<At>
    : never;

/** The type of the step value that one script node produces. */
type ValueOf<Node> = Node extends {
  readonly instruction: "Compute";
  readonly action: (context: never) => infer Value;
}
  ? Awaited<Value>
  : Node extends { readonly instruction: "RunSubProtocol"; readonly script: infer S extends Script }
    ? Node extends { readonly each: string }
      ? Node extends { readonly atLeast: unknown }
        ? readonly { readonly member: string; readonly result: ResultOf<S> }[]
        : PrivateResultOf<S> | undefined
      : ResultOf<S> | IfAbsent<Node>
    : Node extends { readonly event: infer E extends AnyEvent }
      ? Node extends { readonly instruction: "AwaitThreshold" } | { readonly collected: true }
        ? Collected<PayloadOf<E>>
        : PayloadOf<E> | IfAbsent<Node>
      : unknown;

/** The result of script `S` if it is private, and otherwise `never`. */
type PrivateResultOf<S extends Script> = [
  Extract<Always<S["steps"][number]> | Perhaps<S["steps"][number]>, { readonly owners: object }>,
] extends [never]
  ? never
  : ResultOf<S>;

/** Adds `undefined` for a node that can end without a value. */
type IfAbsent<Node> = Node extends
  | { readonly instruction: "CheckForEvent" }
  | { readonly onTimeout: "absent" }
  | { readonly onAbort: "absent" }
  ? undefined
  : never;
