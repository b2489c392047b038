/**
 * Control-flow analysis of a parsed session type, at the type level. `exits.ts` does the same for
 * values. A "part" is a branch, block or loop body, and `Parts` and `Items` are `Snoc` lists:
 * linked lists that are read from the last element.
 */
import type { Snoc } from "../model/global-type.ts";
import type { CompositeItem, Form, ItemsPart, StepItem } from "./tree-type.ts";

/** A step after which control always passes to the next item, unlike a jump or an abort. */
type PlainItem = StepItem<string, "step" | "star" | "step?" | "star?", unknown, string>;

/** `true` if some part in `Parts` has a path that reaches its end without a jump or an abort. */
export type SomeContinue<Parts> =
  Parts extends Snoc<infer Init, ItemsPart<string, infer Items>>
    ? Continues<Items> extends true
      ? true
      : SomeContinue<Init>
    : false;

/** `true` if every part in `Parts` has a path that reaches its end. */
export type AllContinue<Parts> =
  Parts extends Snoc<infer Init, ItemsPart<string, infer Items>>
    ? Continues<Items> extends true
      ? AllContinue<Init>
      : false
    : true;

/**
 * `true` if some path through `Items` reaches their end. Only the last item is examined, because
 * the parser rejects unreachable items.
 */
type Continues<Items> =
  Items extends Snoc<unknown, infer Last>
    ? Last extends PlainItem
      ? true
      : Last extends CompositeItem<string, infer F, infer Parts>
        ? F extends "parallel"
          ? AllContinue<Parts>
          : SomeContinue<Parts>
        : false
    : false;

/**
 * `true` if the loop `X` with the body `Items` has an exit: a path that does not jump back to `X`.
 */
export type HasExit<Items, X extends string> =
  Continues<Items> extends true ? true : [ExitsOf<Items, X>] extends [never] ? false : true;

/**
 * The targets of the jumps and aborts in `Items`, except jumps to the loops in `Inside`. `Found`
 * accumulates the result.
 */
type ExitsOf<Items, Inside extends string, Found = never> =
  Items extends Snoc<infer Init, infer Item>
    ? ExitsOf<Init, Inside, Item extends PlainItem ? Found : Found | ExitsOfItem<Item, Inside>>
    : Found;

type ExitsOfItem<Item, Inside extends string> =
  Item extends StepItem<infer L, Form, unknown, string>
    ? Exclude<L, Inside>
    : Item extends CompositeItem<infer L, infer F, infer Parts>
      ? ExitsOfParts<Parts, F extends "rec" ? Inside | L : Inside>
      : never;

type ExitsOfParts<Parts, Inside extends string> =
  Parts extends Snoc<infer Init, ItemsPart<string, infer Items>>
    ? ExitsOf<Items, Inside> | ExitsOfParts<Init, Inside>
    : never;
