/** Type level: what the compiler reads of a notation, in the words of `read`. */
import type {
  AnyLongForm,
  WithoutMarks,
  FormOf,
  ItemsPart,
  CompositeItem,
  StepItem,
  Form,
} from "../../../dsl/session/tree-type.ts";
import type { Misread } from "../../../dsl/session/faults.ts";
import type { Parse, Plain } from "../../../dsl/session/parse-type.ts";
import type { Snoc } from "../../../dsl/model/global-type.ts";

export type Read<S extends string> =
  Parse<S> extends infer Items
    ? Items extends Misread<infer Sentence>
      ? { fault: Sentence }
      : { items: Items extends Plain ? ShownLabels<S> : ShownItems<Items> }
    : never;

/** A notation of labels only is kept as text. */
type ShownLabels<S extends string> = S extends `${infer Head} . ${infer Tail}`
  ? [ShownItem<Head>, ...ShownLabels<Tail>]
  : [ShownItem<S>];

type ShownItems<Items> =
  Items extends Snoc<infer Init, infer Item> ? [...ShownItems<Init>, ShownItem<Item>] : [];

type ShownItem<Item> = Item extends string
  ? [FormOf<Item>, WithoutMarks<Item>, "", "", "", "", ""]
  : Item extends StepItem<infer L, infer F, infer Who, infer Event>
    ? Who extends AnyLongForm
      ? [
          F,
          L,
          Named<Who["by"]>,
          Named<Event>,
          Said<Who["to"]>,
          Who["count"] extends 1 ? "any" : Said<Who["count"]>,
          unknown extends Who["roles"] ? "" : Flat<Who["roles"]>,
        ]
      : [F, L, "", Named<Event>, "", "", ""]
    : Item extends CompositeItem<infer L, infer F extends Form, infer P>
      ? [F, L, ShownParts<P>]
      : never;

type Said<Pin> = unknown extends Pin ? "" : Pin;

type Flat<Players> = { [K in keyof Players]: Players[K] };

type Named<Name extends string> = string extends Name ? "" : Name;

type ShownParts<P> =
  P extends Snoc<infer Init, ItemsPart<string, infer Items>>
    ? [...ShownParts<Init>, ShownItems<Items>]
    : [];
