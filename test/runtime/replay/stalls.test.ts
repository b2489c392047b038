/** A host that fails to resume a role tries again by itself. */
import { describe, expect, it, vi } from "vitest";
import { say } from "../scripts.ts";
import { hosts, never, pair, waits } from "./hosts.ts";

describe.each(Object.entries(hosts))("a resume that fails three times on %s", (host, open) => {
  it.each(["continues", "has timed out"])("loses nothing of a session that %s", async (state) => {
    const undo = vi.fn<() => void>();
    const hold = vi.fn<() => object>(() => ({ text: "held" }));
    const pay = vi.fn<() => unknown>(() => ({ text: "paid" })).mockImplementationOnce(never);
    const session = await open(
      pair(
        [waits("Hold", "b"), waits("Pay", "b", { within: 100 })],
        [Object.assign(say("Hold", hold), { once: true, undo }), say("Pay", pay)],
      ),
    );
    await session.pass(3);
    await session.stop("b");
    if (state === "has timed out") await session.pass(400);
    let calls = 0;
    await session.resume("b", () => {
      if ((calls += 1) <= 3) throw new Error("the table is locked");
    });
    await session.pass(60);
    expect([calls, hold.mock.calls.length, session.orphans]).toEqual([4, 1, []]);
    // A client with a folder does not time out while its server is down.
    const isUndone = state === "has timed out" && host !== "the web";
    expect([undo, pay].map(({ mock }) => mock.calls.length)).toEqual(isUndone ? [1, 1] : [0, 2]);
  });
});
