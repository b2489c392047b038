/**
 * Computes what the session type expects at the start of a "part": a branch, block or loop body.
 * The result is a state (`SessionRest`), which describes the next step and gives each verb the type
 * of its label argument.
 *
 * Each part is written as a callback that adds steps to its parameter, the builder. Inside a nested
 * part, users often call the outer callback's builder by mistake, as in
 * `(loop) => loop.choice(…, { branches: { Done: (b) => loop.send("Done", …) } })`. The compiler
 * then only reports that `"Done"` is not the label that `loop` expects. So if a part has nested
 * parts, its expected label is a union with a hint to use the inner callback's parameter, which the
 * compiler prints in that error.
 */
import type { Snoc } from "../model/global-type.ts";
import type { OuterBuilderHint } from "../model/hints.ts";
import type { PartRest, SessionRest } from "../session/expect-type.ts";
import type { ItemsPart } from "../session/tree-type.ts";

/**
 * The state in which the part named `L` of `Parts` starts. Its first step must be by the role `By`,
 * unless that is `string`.
 */
export type PartStart<Parts, L, By extends string> =
  Parts extends Snoc<infer Init, ItemsPart<infer Name, infer Items>>
    ? L extends Name
      ? HasNestedParts<Items> extends true
        ? WithHint<PartRest<Parts, L, By>>
        : PartRest<Parts, L, By>
      : PartStart<Init, L, By>
    : never;

type HasNestedParts<Items> =
  Items extends Snoc<infer Init, infer Item>
    ? Item extends { readonly parts: unknown }
      ? true
      : HasNestedParts<Init>
    : false;

/**
 * The state `Rest`, with `OuterBuilderHint` added to the label type of each verb that can begin a
 * part: `told` for `broadcast`, `sent` for `send`, `step` for `local` and the like, `called` for
 * `call`, `star` for `collect`, and `dealt` for `distribute`. The fields without a hint are copied
 * unchanged. `rec` gets none, because its label type is also used as the loop's name.
 */
interface WithHint<in out Rest extends SessionRest> {
  readonly told: Rest["told"] | OuterBuilderHint;
  readonly sent: Rest["sent"] | OuterBuilderHint;
  readonly step: Rest["step"] | OuterBuilderHint;
  readonly called: Rest["called"] | OuterBuilderHint;
  readonly star: Rest["star"] | OuterBuilderHint;
  readonly dealt: Rest["dealt"] | OuterBuilderHint;
  readonly choice: Rest["choice"] | OuterBuilderHint;
  readonly parallel: Rest["parallel"] | OuterBuilderHint;
  readonly label: Rest["label"];
  readonly form: Rest["form"];
  readonly simple: Rest["simple"];
  readonly message: Rest["message"];
  readonly rec: Rest["rec"];
  readonly again: Rest["again"];
  readonly abort: Rest["abort"];
  readonly late: Rest["late"];
  readonly missing: Rest["missing"];
  readonly option: Rest["option"];
  readonly absence: Rest["absence"];
  readonly needs: Rest["needs"];
  readonly counted: Rest["counted"];
  readonly orAbort: Rest["orAbort"];
  readonly next: Rest["next"];
  readonly by: Rest["by"];
  readonly to: Rest["to"];
  readonly roles: Rest["roles"];
  readonly event: Rest["event"];
  readonly parts: Rest["parts"];
}
