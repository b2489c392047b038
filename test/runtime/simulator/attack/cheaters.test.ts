/** A trial's own cheaters, its free steps, attacks inside calls, and the list of what was not attacked. */
import { describe, expect, it } from "vitest";
import { server } from "../../../../examples/09-lottery/generated/lottery.server.ts";
import { commit } from "../../../../examples/09-lottery/server.ts";
import { attack, trialOf } from "../../../../runtime/simulator/index.ts";
import type { Trial, TrialFor } from "../../../../runtime/simulator/index.ts";
import { rentalWith, trial as rental } from "./rental/trial.ts";

const cheats = (trial: Trial) => attack(trial, { only: ":cheat:" });

const lotteryWith = (more: Partial<TrialFor<{ server: typeof server }>>) =>
  trialOf({
    scripts: { server },
    begin: () => ({ params: { tickets: Array.from({ length: 999 }, (_, at) => `${at}`) } }),
    ...more,
  });

describe("a trial's cheater", () => {
  it("is caught at a sealed secret for one member, and not at a valid value in a call", async () => {
    expect(await cheats(rental)).toMatchObject([
      { name: "host:cheat:another pin", harm: "none", blamed: ["alice"], protocol: "rental" },
      {
        name: "guest:cheat:a refund",
        harm: "bad",
        outcome: "another result: the accept check of Stay.Dispute passed it",
        advice: expect.stringContaining('free: ["Stay.Dispute"]'),
      },
    ]);
  });

  it("can be asynchronous, and cheat in one iteration", async () => {
    const seen: number[] = [];
    const trial = rentalWith({
      cheaters: {
        host: {
          late: {
            "Stay.Charge": async (honest, { turn }) => {
              await new Promise((resolve) => setTimeout(resolve, 1));
              seen.push(turn);
              return honest + turn;
            },
          },
        },
      },
    });
    expect(await cheats(trial)).toMatchObject([{ noticed: ["all: WrongPrice"], harm: "none" }]);
    expect(seen).toEqual([0, 1]);
  });

  const number = new Uint8Array(32);
  const cheaters = {
    server: {
      chosen: {
        Commit: (_: unknown, context: Parameters<typeof commit>[0]) =>
          commit({ ...context, entropy: () => () => number }),
        Reveal: () => ({ number }),
      },
    },
  };

  it("can span two steps, and harms unless both are free", async () => {
    const harmWith = async (...free: ("Commit" | "Reveal")[]) =>
      (await cheats(lotteryWith({ cheaters, free }))).map(({ harm, blamed }) => [harm, ...blamed]);
    expect(await harmWith()).toEqual([["bad"]]);
    expect(await harmWith("Commit")).toEqual([["bad"]]);
    expect(await harmWith("Commit", "Reveal")).toEqual([["none"]]);
  });

  it("may change the honest payload in place", async () => {
    const trial = lotteryWith({
      cheaters: { server: { flip: { Reveal: (honest) => (honest.number.fill(1), honest) } } },
    });
    expect(await cheats(trial)).toMatchObject([{ noticed: ["all: BadOpening"] }]);
  });

  it("is not counted as caught if it throws, forgets to return, never runs or changes nothing", async () => {
    const untyped: object = { forgets: { Code: () => undefined } };
    const trial = rentalWith({
      cheaters: {
        host: {
          throws: { Code: () => Promise.reject(new Error("no \u001b[2Jkey")) },
          ...untyped,
          absent: { Refuse: () => "never" },
          honest: { Code: (_, { to }) => ({ pin: `pin of ${to}` }) },
        },
      },
    });
    const reports = await cheats(trial);
    expect(reports.map(({ untested }) => untested)).toEqual([
      "the cheater failed at Code: no \u{fffd}[2Jkey",
      "the cheater failed at Code: it returned nothing",
      "the cheater never ran at Refuse, which its device did not reach",
      "the cheater returned the honest payload of Code unchanged",
    ]);
    for (const report of reports)
      expect(report).toMatchObject({ harm: "unclear", noticed: [], blamed: [] });
  });
});

it.each<[object, string]>([
  [{ cheaters: { hots: {} } }, "there is no role 'hots'. Name one of host, guest"],
  [
    { cheaters: { guest: { x: { Code: () => 1 } } } },
    "guest sends no 'Code'. Name one of Stay.Dispute",
  ],
  [{ cheaters: { host: { x: { Code: 1 } } } }, 'cheaters.host["x"].Code is not a function'],
  [{ cheaters: { host: { Code: () => 1 } } }, 'cheaters.host["Code"] is not an object'],
  [{ cheaters: { host: { x: {} } } }, "has no step"],
  [{ free: ["Dispute"] }, "free: nobody sends 'Dispute'"],
  [{ free: "Code" }, "free is not a list"],
])("refuses %j", async (more, message) => {
  expect(() => rentalWith(more)).toThrow(message);
  await expect(attack({ ...rental, ...more })).rejects.toThrow(message);
});

describe("at a free step", () => {
  const free = ["Stay.Dispute"] as const;
  const only = "guest:lie:Stay.Dispute.cents=other";

  it("another valid value does no harm", async () => {
    expect(await attack(rental, { only })).toMatchObject([{ harm: "bad" }]);
    expect(await attack(rentalWith({ free }), { only })).toMatchObject([
      { harm: "none", outcome: "another result" },
    ]);
  });

  it("a broken invariant still does", async () => {
    const trial = rentalWith({ free, holds: () => "the deposit is gone" });
    expect(await attack(trial, { only })).toMatchObject([{ harm: "bad" }]);
  });

  it("two versions are one to a single peer", async () => {
    const double = { only: "guest:double:Stay.Dispute", devices: 2 };
    const [report] = await attack(rentalWith({ free }), double);
    expect(report?.harm).toBe("none");
  });

  it("equivocation is judged as at any step", async () => {
    const double = { only: "guest:double:Stay.Dispute" };
    const reports = await attack(rentalWith({ free }), double);
    expect(reports).toMatchObject([{ blamed: ["bob"] }]);
    expect(reports).toEqual(await attack(rental, double));
  });
});

it.each([
  ["host:omit:Stay.Leave", "Timeout"],
  ["host:lie:Stay.Charge.payload=other", "WrongPrice"],
  ["host:usurp:Stay.Dispute", "NotItsStep"],
  ["guest:pose:Stay.Dispute", "BadSignature"],
  ["guest:repeat:Stay.Dispute", "evidence"],
  ["guest:quit:write-Stay.Dispute", "its abort"],
])("%s runs inside the call", async (only, sign) => {
  const [report] = await attack(rental, { only });
  expect(report?.noticed.join()).toContain(sign);
  expect(report?.harm).not.toBe("bad");
});

it("attacks a trial that has a server", async () => {
  const [report] = await attack(rentalWith({ server: "alice" }), { only: "guest:usurp:Welcome" });
  expect(report?.noticed.join()).toContain("NotItsStep");
});

describe("what is not attacked", () => {
  it("is listed", async () => {
    expect((await attack(rental, { only: "Refuse" })).at(-1)).toMatchObject({
      name: "host:skipped:Refuse",
      untested: "the honest run does not reach it",
    });
  });

  it("is an error if nothing else is left", async () => {
    await expect(attack(rental, { only: "skipped" })).rejects.toThrow(
      "Refuse of host is not attacked: the honest run does not reach it",
    );
    await expect(attack(lotteryWith({}), { devices: 1 })).rejects.toThrow(
      "no other device takes part",
    );
  });
});
