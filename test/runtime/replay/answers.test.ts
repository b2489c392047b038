/** An orphan has what its action returned, also after a restart. */
import { expect, it } from "vitest";
import * as z from "zod";
import { event } from "../../../dsl/model/event.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { keptAnswer } from "../../../runtime/session/journal/answers.ts";
import { Journal } from "../../../runtime/session/journal/journal.ts";
import { drive } from "../../../runtime/task.ts";
import { snapshotOf } from "../../../runtime/value/snapshot.ts";
import { toWire } from "../../../runtime/value/wire.ts";
import { having } from "../agreement/play.ts";
import { checkout, shopWorld } from "../endings/shop.ts";
import { say } from "../scripts.ts";

const until = new Date(5000);
const Reserved = event("Reserved", z.object({ until: z.date() }), "device");

class Row {
  readonly id = "row-7";
  readonly until = until;
  readonly save = () => undefined;
}

it.each([{ id: "row-7", until }, new Row()])(
  "has the fields that the schema strips (%#)",
  async (answer) => {
    const world = shopWorld(
      checkout([
        having(
          say("Reserve", () => answer, Reserved),
          { once: true },
        ),
      ]),
    );
    const run = world.order();
    await world.join();
    await world.close();
    run.cancel();
    await world.advance(1);
    world.reopen();
    await world.advance(1);
    expect(world.orphans.map((orphan) => "answer" in orphan && orphan.answer)).toEqual([
      { id: "row-7", until },
    ]);
  },
);

it("is the decoded payload in a journal that has nothing else", async () => {
  const store = memorySecrets();
  const key = "action 00 payload Reserve 0 ";
  const written = new Journal(store, "role");
  written.record(key, String(snapshotOf(toWire({ until }, { maxDepth: 8 }))));
  await drive(written.flush());
  const journal = new Journal(store, "role");
  await drive(journal.recover());
  expect(keptAnswer(journal, key)).toEqual({ answer: { until } });
});
