/** Type level: how one comes out of a piece of a session, as `exitsOf` says it by value. */
import type { Snoc } from "../model/global-type.ts";
import type { CompositeItem, Form, ItemsPart, StepItem } from "./tree-type.ts";

type PlainItem = StepItem<string, "step" | "star" | "step?" | "star?", unknown, string>;

/** Whether some branch comes to its end. */
export type SomeGoOn<Parts> =
  Parts extends Snoc<infer Init, ItemsPart<string, infer Items>>
    ? GoesOn<Items> extends true
      ? true
      : SomeGoOn<Init>
    : false;

/** Whether all blocks come to their ends. */
export type AllGoOn<Parts> =
  Parts extends Snoc<infer Init, ItemsPart<string, infer Items>>
    ? GoesOn<Items> extends true
      ? AllGoOn<Init>
      : false
    : true;

/** All items but the last go on: what follows them was judged before. */
type GoesOn<Items> =
  Items extends Snoc<unknown, infer Last>
    ? Last extends PlainItem
      ? true
      : Last extends CompositeItem<string, infer F, infer Parts>
        ? F extends "parallel"
          ? AllGoOn<Parts>
          : SomeGoOn<Parts>
        : false
    : false;

/** Whether some way through the recursion `X` does not go again. */
export type IsLeft<Items, X extends string> =
  GoesOn<Items> extends true ? true : [ExitsOf<Items, X>] extends [never] ? false : true;

/** Where jumps and aborts in `Items` lead, but for those to the recursions `Inside`. */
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
