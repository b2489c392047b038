/** A replay reaches the point where the role stopped, with its state on `device`, before anything else happens. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { accepted } from "../../../dsl/model/action.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { forEmptyMessage } from "../../../runtime/session/actions/empty-message.ts";
import * as rules from "../../../runtime/session/journal/resume-rules.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { having } from "../agreement/play.ts";
import { deferred } from "../endings/shop.ts";
import { compute, say, sleep, withRerun } from "../scripts.ts";
import { pair, waits } from "./hosts.ts";

const optional = { within: 600, onTimeout: "absent" } as const;
const hang = ({ signal }: { signal: AbortSignal }) => new Promise(() => signal);

describe("a client that cancels at a last optional message, while its server is down,", () => {
  function outcomeAfter(step: ScriptNode): Promise<unknown> {
    const protocol = pair(
      [say("Order", "tea"), waits("Ship", "b"), having(say("Review", hang), optional)],
      [
        waits("Order", "a"),
        step,
        having(say("Ship", "parcel"), { once: true }),
        waits("Review", "a", optional),
      ],
    );
    return outcomeOf(protocol);
  }

  async function outcomeOf(protocol: ReturnType<typeof pair>): Promise<unknown> {
    const devices = fleet("a", "b");
    const participants = { a: "a", b: "b" };
    const { runs } = await devices.start(withRerun(protocol, true), {
      participants,
      server: "b",
      actionTimeout: 0,
    });
    await devices.skip(10);
    await devices.stop("b");
    runs.a?.cancel();
    await devices.restart("b");
    return runs.b?.result.then(
      () => "completed",
      ({ reason }: { reason: string }) => reason,
    );
  }

  it.each([
    ["an action", compute("Plan", () => 1)],
    ["an action whose answer is not journalled", compute("Link", () => new URL("tea:1"))],
    ["a sleep", sleep("Nap", 2)],
  ])("does not stop the replay at %s", async (_, step) => {
    expect(await outcomeAfter(step)).toBe("completed");
  });

  it.each([
    ["inline code", hang],
    ["the action of a message without a schema", forEmptyMessage((each: never) => hang(each))],
  ])("does not stop the replay at an optional step that timed out in %s", async (_, action) => {
    const brief = { ...optional, within: 2 };
    const protocol = pair(
      [waits("Offer", "b", brief), say("Order", "tea"), having(say("Review", hang), optional)],
      [having(say("Offer", action), brief), waits("Order", "a"), waits("Review", "a", optional)],
    );
    expect(await outcomeOf(protocol)).toBe("completed");
  });

  it("stops it with the rule switched off", async () => {
    const spy = vi.spyOn(rules, "replaysFirst").mockReturnValue(false);
    onTestFinished(() => spy.mockRestore());
    expect(await outcomeAfter(compute("Plan", () => 1))).toBe("Cancelled");
  });
});

interface Context {
  readonly device: { cart?: string };
}
type Lookup = () => Promise<unknown>;

const filling =
  (lookUp: Lookup) =>
  async ({ device }: Context) => {
    await lookUp();
    device.cart = "tea";
    return { text: "" };
  };

const hello = waits("Hello", "b");

describe.each<[string, (lookUp: Lookup) => readonly ScriptNode[]]>([
  ["an action", (lookUp) => [hello, compute("Fill", filling(lookUp))]],
  [
    "an action that reads device only later",
    (lookUp) => [
      hello,
      compute("Fill", async (context: Context) => {
        await lookUp();
        context.device.cart = "tea";
      }),
    ],
  ],
  [
    "the action of an optional message",
    (lookUp) => [hello, having(say("Fill", filling(lookUp)), optional)],
  ],
  [
    "an accept",
    (lookUp) => [
      having(hello, {
        accept: (_: unknown, context: Context) => filling(lookUp)(context).then(() => accepted),
      }),
    ],
  ],
])("state that %s leaves on device", (_, stepsOf) => {
  /** Another role of the server reads the state, after a sleep that ends during a restart. */
  async function restarted() {
    const lookUp = vi.fn<Lookup>().mockResolvedValue(undefined);
    const sold = vi.fn<(context: Context) => object>(({ device }) => ({ text: `${device.cart}` }));
    const protocol = pair(
      [...stepsOf(lookUp), waits("Sold", "b")],
      [say("Hello", ""), sleep("Nap", 60), say("Sold", sold)],
    );
    const office = await officeOf("SQLite", protocol, { inputs: () => ({}) });
    await office.service.start({ id: "sale" });
    await office.cluster.pass(2);
    const slow = deferred();
    lookUp.mockReturnValueOnce(slow.promise);
    await office.restart({}, protocol, 70);
    await office.cluster.pass(40);
    expect(sold).not.toHaveBeenCalled();
    return { office, slow };
  }

  it("is waited for", async () => {
    const { office, slow } = await restarted();
    slow.resolve(undefined);
    await office.cluster.pass(2);
    expect([await office.service.result("sale"), office.cluster.errors]).toEqual([
      { text: "tea" },
      [],
    ]);
  });

  it("is rebuilt by another call if the first hangs, and the stall is reported", async () => {
    const { office } = await restarted();
    await office.cluster.pass(30);
    expect(await office.service.result("sale")).toEqual({ text: "tea" });
    expect(office.cluster.errors).toMatchObject([{ reason: "Blocked" }]);
  });
});
