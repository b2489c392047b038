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

describe.each(["an account", "contacts"] as const)("a device of %s that crashes", (host) => {
  async function crashingIn(place: "pay" | "undo" | "nothing", stop: "stop" | "close" = "stop") {
    const done = { pay: vi.fn<() => unknown>(never), undo: vi.fn<() => unknown>() };
    const hold = Object.assign(say("Hold", "held"), { once: true, undo: done.undo });
    const [before, after] = [waits("Hold", "b"), waits("Pay", "b", { within: 5000 })];
    const session = await hosts[host](
      pair(
        [before, say("Go", place === "nothing" ? never : "go"), after],
        [hold, waits("Go", "a"), say("Pay", done.pay)],
      ),
    );
    await session.pass(3);
    if (place === "undo") {
      done.undo.mockImplementation(never);
      await session.stop("b");
      await session.pass(6000);
    }
    const resumed = vi.fn<() => void>();
    for (let starts = 0; starts < 6; starts += 1) {
      await session[stop]("b");
      await session.resume("b", resumed);
      await session.pass(3);
    }
    return { session, done, resumed };
  }

  it.each(["pay", "undo"] as const)(
    "in %s three times pauses the session, and finishes it once that is corrected",
    async (place) => {
      const { session, done, resumed } = await crashingIn(place);
      expect(resumed).toHaveBeenCalledTimes(3);
      expect(session.errors()).toContainEqual(expect.stringContaining("blocked after attempt 3"));
      done[place].mockReset().mockReturnValue({ text: "done" });
      await session.pass(130);
      expect([done[place].mock.calls.length, session.orphans]).toEqual([1, []]);
    },
  );

  it.each(["a retry", "its handler"])("while it waits for %s is not paused", async (cause) => {
    const busy = () => Promise.reject(new Error("busy"));
    const pay = Object.assign(say("Pay", busy), { retry: { attempts: 2, delay: "5m" } });
    const session = await hosts[host](pair([waits("Pay", "b")], [pay]));
    await session.pass(3);
    const resumed = vi.fn<() => unknown>(cause === "a retry" ? undefined : never);
    for (let starts = 0; starts < 6; starts += 1) {
      await session.stop("b");
      await session.resume("b", resumed);
      await session.pass(3);
    }
    expect([resumed.mock.calls.length, session.errors()]).toEqual([6, []]);
  });

  it("after its handler has failed once at each start pauses the session too", async () => {
    const pay = vi.fn<() => unknown>(never);
    const session = await hosts[host](pair([waits("Pay", "b")], [say("Pay", pay)]));
    await session.pass(3);
    for (let starts = 0; starts < 6; starts += 1) {
      await session.stop("b");
      await session.resume(
        "b",
        vi.fn<() => void>().mockImplementationOnce(() => expect.unreachable()),
      );
      await session.pass(5);
    }
    expect(pay).toHaveBeenCalledTimes(4);
  });

  it.each([
    ["while the session only waits", "nothing", "stop"],
    ["never, but is closed in an action,", "pay", "close"],
  ] as const)("%s resumes it each time", async (_, place, stop) => {
    const { session, resumed } = await crashingIn(place, stop);
    expect([resumed.mock.calls.length, session.errors()]).toEqual([6, []]);
  });
});
