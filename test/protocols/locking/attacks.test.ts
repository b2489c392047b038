/** Devices that cheat for a lock: they do not get it, nor do two have it at once. */
import { describe, expect, it } from "vitest";
import type { Script } from "../../../dsl/projection/script.ts";
import { tieBreakHash } from "../../../protocols/ballot/rivals.ts";
import { takeLockScripts } from "../../../protocols/locking/index.ts";
import type { RequestOperationLock } from "../../../protocols/index.ts";
import type { Requested } from "../../../protocols/locking/context.ts";
import { requestedGrant } from "../../../protocols/locking/rules.ts";
import { voteEvent } from "../../../runtime/membership/propose.ts";
import { votingSecretOf } from "../../../runtime/simulator/world/keys.ts";
import { lying, taking } from "../lying.ts";
import { RivalDevices, endOf, lockOf, operation } from "../rivals.ts";

const { holder, voter } = takeLockScripts;
const asking = (
  ask: (honest: RequestOperationLock) => RequestOperationLock,
  tries = holder as Script,
) => ({
  voter,
  holder: lying(tries, "Request", ask),
});

/** Of alice and bob, the one whose ticket is lower, and the other. */
function byLuck({ world }: RivalDevices): readonly [winner: string, loser: string] {
  const row = { step: `GrantOperationLock.${operation}`, decided: 0 };
  const ticket = (device: string) => tieBreakHash(world.roster.account, row, device);
  return ticket("alice") < ticket("bob") ? ["alice", "bob"] : ["bob", "alice"];
}

describe("whoever wants the lock", () => {
  it("has no ticket to forge: it wins as little by asking for another token", async () => {
    const winners = new Set<string>();
    for (const [size, ahead] of [
      [4, 0],
      [4, 1],
      [5, 1000],
      [6, 1],
      [7, 1],
    ] as const) {
      const at = new RivalDevices(1, size);
      const [winner, loser] = byLuck(at);
      winners.add(winner);
      const ask = asking(({ token, from }) => ({ token: token + ahead, from }));
      const cheat = await at.take(loser, { tries: 1 }, ask);
      const honest = await at.take(winner, { tries: 1 });
      await at.world.run([...cheat, ...honest]);
      expect(lockOf(honest), `${ahead} ahead`).toMatchObject({ holder: winner });
      expect(lockOf(cheat)).toBeUndefined();
    }
    expect(winners.size).toBe(2);
  });

  it.each<[string, (honest: RequestOperationLock) => RequestOperationLock]>([
    ["a token that was granted before", ({ from }) => ({ token: 1, from })],
    ["a token far ahead, to use up all others", ({ from }) => ({ token: 2 ** 40, from })],
    ["a time that is far ahead, to keep others out", ({ token }) => ({ token, from: 1e6 })],
    ["a time while another has the lock", ({ token }) => ({ token, from: 0 })],
  ])("is not granted %s, and others are", async (_, ask) => {
    const at = new RivalDevices(1, 4);
    await at.world.run(await at.take("alice"));
    await at.world.advanceTime(20);
    const roles = await at.take("bob", { tries: 1 }, asking(ask));
    await at.world.run(roles);
    expect(endOf(roles)?.error).toMatchObject({ code: "Aborted", blamed: [] });
    const carol = await at.take("carol");
    await at.world.run(carol);
    expect(lockOf(carol)).toMatchObject({ token: 2 });
  });

  it("says that it was granted it, and was not: all others blame it", async () => {
    const at = new RivalDevices(1, 4);
    await at.world.run(await at.take("alice", { lease: 100 }));
    const liar = taking(holder, "Granted", true);
    const roles = await at.take("bob", { tries: 1 }, { voter, holder: liar });
    await at.world.run(roles);
    for (const { place, end } of roles) {
      if (place.device === "bob") continue;
      const blamed = end?.error?.blamed.map(({ device, reason }) => `${device} ${reason}`);
      expect(blamed, place.device).toEqual(["bob NotVotedFor"]);
    }
  });

  it("cannot give back what another has", async () => {
    const at = new RivalDevices(1, 4);
    await at.world.run(await at.take("alice", { lease: 100 }));
    await at.world.run(await at.give("bob", 1));
    await at.world.heal();
    expect(at.state().lock(operation)).toMatchObject({ holder: "alice", isReleased: false });
  });
});

describe("a voter", () => {
  it.each([2, 3, 4])("of %i uses up no tokens by one vote for the last", async (size) => {
    const at = new RivalDevices(1, size);
    const { ledger } = at.world.device("bob");
    const last = {
      operation,
      holder: "bob",
      session: "ab",
      token: 2 ** 48 - 2,
      from: 0,
      lease: 1,
    };
    const bob = { id: "bob", voting: votingSecretOf("bob") };
    ledger.append(voteEvent(ledger, bob, "GrantOperationLock", last, 0).bytes);
    await at.world.heal();
    for (const device of ["bob", "alice", "bob", "alice"]) {
      await at.world.run(await at.take(device, { tries: 2 }));
      await at.world.advanceTime(20);
    }
    expect(at.state().nextToken(operation)).toBeLessThan(2 ** 24);
  });

  it("that votes for both of two rivals gives the lock to one, and leaves evidence", async () => {
    const cheats = lying(voter, "Grant", (honest: object, context: Requested) => {
      if (context.self !== "carol") return honest;
      const { ledger } = context.device.keeper;
      const carol = { id: "carol", voting: votingSecretOf("carol") };
      const vote = voteEvent(
        ledger,
        carol,
        "GrantOperationLock",
        requestedGrant(context),
        context.epoch,
      );
      return { vote: vote.bytes };
    });
    const at = new RivalDevices(1, 4);
    const scripts = { holder, voter: cheats };
    const sessions = [
      await at.take("alice", { tries: 1 }, scripts),
      await at.take("bob", { tries: 1 }, scripts),
    ];
    await at.world.run(sessions.flat());
    await at.world.heal();
    expect(sessions.flatMap((roles) => lockOf(roles) ?? [])).toHaveLength(1);
    const slot = { session: at.world.roster.account, step: `GrantOperationLock.${operation}` };
    const { ledger } = at.world.device("dave");
    expect(ledger.equivocation({ ...slot, iteration: 1, author: "carol" })).toHaveLength(2);
    expect(ledger.equivocation({ ...slot, iteration: 1, author: "dave" })).toEqual([]);
  });

  it("that shows the vote of another is blamed, and the lock is granted without it", async () => {
    const shows = lying(voter, "Grant", async (honest: object, { self, device }: Requested) => {
      const { ledger } = device.keeper;
      const votes = ledger.events({ session: ledger.account, type: "GrantOperationLock" });
      const other = votes.find(({ author }) => author !== "carol");
      return self === "carol" && other !== undefined ? { vote: other.bytes } : honest;
    });
    const at = new RivalDevices(1, 5);
    await at.world.run(await at.take("alice"));
    const roles = await at.take("bob", {}, { holder, voter: shows });
    await at.world.run(roles);
    expect(lockOf(roles)).toMatchObject({ holder: "bob" });
    const blamed = endOf(roles)?.blamed?.map(({ device, reason }) => `${device} ${reason}`);
    expect(new Set(blamed)).toEqual(new Set(["carol NotItsVote"]));
  });
});
