/** The attempts in a journal of release 0.3 end as they did then. */
import { expect, it } from "vitest";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { EffectTable } from "../../../runtime/session/journal/effect-table.ts";
import { Effects } from "../../../runtime/session/journal/effects.ts";
import { Journal } from "../../../runtime/session/journal/journal.ts";
import { drive } from "../../../runtime/task.ts";

const call = { key: "action 1 value Pay 0", step: "Pay", idempotencyKey: "k" };

it.each([false, true])(
  "keeps the last throw as an effect only after a crash: %s",
  async (isRepeat) => {
    const store = memorySecrets();
    let journal = new Journal(store, "role");
    journal.record(
      `effect ${call.key}`,
      JSON.stringify({ step: "Pay", idempotencyKey: "k", threw: { isRepeat } }),
    );
    const attemptAfterRestart = async () => {
      await drive(journal.flush());
      journal = new Journal(store, "role");
      await drive(journal.recover());
      const table = new EffectTable(new Effects({}), {
        session: {} as never,
        role: "shop",
        journal,
      });
      table.intend(call);
      table.began(call, []);
      return table;
    };
    (await attemptAfterRestart()).failed(call, new Error("busy"));
    const table = await attemptAfterRestart();
    table.ended(call, { status: "threw", error: new Error("busy") });
    expect(table.all.has(call.key)).toBe(isRepeat);
  },
);
