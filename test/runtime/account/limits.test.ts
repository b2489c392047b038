import { expect, it } from "vitest";
import { accountRoster } from "../../../runtime/account/authority.ts";
import {
  type Constitution,
  constitutionOf,
  plainConstitution,
} from "../../../runtime/account/constitution.ts";
import { encodeRoster, readRoster } from "../../../runtime/account/roster-encoding.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import {
  forgetBelow,
  heightKey,
  isHeightKey,
  makeVotingSecret,
  votingKeyOf,
} from "../../../runtime/crypto/voting-key.ts";
import { publicSide } from "../../../runtime/event/device.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { factEvent } from "../../../runtime/membership/propose.ts";
import { AccountKeeper } from "../../../runtime/membership/keeper.ts";
import { keepSecret } from "../../../runtime/membership/voting-memory.ts";
import { virtualClock } from "../../../runtime/time/virtual-clock.ts";
import { Workload, alice, random } from "../ledger/store/workload.ts";

const secret = makeVotingSecret(random(32), 0);
const votingKey = votingKeyOf(secret);
const guardian = (id: string) =>
  ({ id, kind: "guardian", signingKey: signatures.keyPair(random(32)).publicKey }) as const;

/** Alice's account after so many changes and removals. */
async function accountAt(height: number, removed: number) {
  const first = accountRoster([{ ...publicSide(alice), votingKey }, guardian("carol")]);
  const former = Array.from({ length: removed }, (_, at) => ({
    id: `old-${1000 + at}`,
    kind: "device" as const,
    signingKey: random(32),
    last: [first.account],
  }));
  const constitution: Constitution = constitutionOf({
    ...plainConstitution(first.constitution),
    height,
    former,
    previous: first.account,
  });
  const roster = { ...first, constitution, earlier: [first.constitution] };
  const ledger = new MemoryLedger(roster);
  await keepSecret(alice.erasable, secret);
  const keeper = new AccountKeeper({
    device: alice,
    ledger,
    time: virtualClock(),
    approve: () => true,
    onError: (error) => expect.unreachable(String(error)),
  });
  return { roster, ledger, keeper };
}

it("writes account events beyond 65,536", () => {
  const workload = new Workload();
  const { ledger } = workload;
  const type = "CachePresenceTicket";
  const payload = { serial: 0, sessionEpoch: 0, digest: random(32), expires: 9 };
  workload.write(alice, { session: ledger.account, type, step: type, payload, nonce: 65_535 });
  const next = () =>
    ledger.append(factEvent(ledger, alice, type, { ...payload, serial: 1 }, 0).bytes);
  expect(next()).toMatchObject({ status: "admitted", event: { nonce: 65_536 } });
});

it("renews a voting key under its first root, and keeps each key to its height", () => {
  const later = forgetBelow(secret, 2050);
  const key = heightKey(later, 2050);
  expect(votingKeyOf(later)).toEqual(votingKey);
  expect([2050, 2051, 1026, 2].map((height) => isHeightKey(votingKey, height, key))).toEqual([
    true,
    false,
    false,
    false,
  ]);
  expect(() => heightKey(later, 2049)).toThrow("no voting key");
  expect(isHeightKey(votingKey, 1026, { ...key, path: key.path.slice(14) })).toBe(false);
  for (const at of key.path.keys())
    expect(isHeightKey(votingKey, 2050, { ...key, path: key.path.with(at, random(32)) })).toBe(
      false,
    );
});

it("changes members beyond height 1,024 and 256 former members", async () => {
  const { roster, ledger, keeper } = await accountAt(1023, 600);
  await keeper.change({ remove: ["carol"] });
  await expect(keeper.change({ add: [guardian("old-1000")] })).rejects.toThrow("removed member");
  const next = await keeper.change({ add: [guardian("dave")] });
  keeper.close();
  expect([next.height, next.former.length]).toEqual([1025, 601]);
  const other = new MemoryLedger(roster);
  for (const { bytes } of ledger.events({ session: ledger.account }).toReversed())
    other.append(bytes.slice());
  expect(readRoster(encodeRoster(other.state.roster)).constitution.hash).toBe(next.hash);
});

it("refuses the 1,025th member, and still removes one", async () => {
  const { keeper } = await accountAt(1, 1022);
  await expect(keeper.change({ add: [guardian("dave")] })).rejects.toThrow("at most 1024 members");
  expect((await keeper.change({ remove: ["carol"] })).former).toHaveLength(1023);
  keeper.close();
});
