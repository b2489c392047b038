/** What an application does with its account beside making and deriving keys. */
import { beforeAll, expect, it } from "vitest";
import type { AccountDevice, Policy } from "../../../../hosts/device/index.ts";
import { accepted, rejected } from "../../../../dsl/index.ts";
import { takeLockProtocol, verifyStatement } from "../../../../protocols/index.ts";
import { found } from "../../../runtime/stage.ts";
import { teamOf } from "../team.ts";

const names = ["alice", "bob", "carol"];
const statement = { purpose: "invoice", message: Uint8Array.of(7), until: new Date(4e12) };
/** Of the questions that Carol leaves unanswered, while she is away. */
let unanswered: AbortSignal[] | undefined;
const team = await teamOf(names, (name): Policy => {
  const say = <Answer>(answer: Answer, asking: { readonly signal: AbortSignal }) => {
    if (name !== "carol" || unanswered === undefined) return answer;
    unanswered.push(asking.signal);
    return new Promise<Answer>(() => undefined);
  };
  const no = rejected("No", "its holder says no");
  return {
    sign: ({ purpose }, asking) =>
      say(purpose === "invoice" && name !== "carol" ? accepted : no, asking),
    derive: (_, asking) => say(accepted, asking),
    reshare: (_, asking) => say(accepted, asking),
    change: (_, asking) => say(true, asking),
  };
});
const accountOf = (at: number): AccountDevice => found(team.members[at]).account;
const [alice, bob, carol] = [accountOf(0), accountOf(1), accountOf(2)];

beforeAll(async () => {
  const sharing = { members: names, threshold: 2 };
  // Both at once: the device makes one after the other.
  await team.until(Promise.all([alice.makeKey("dkd", sharing), alice.makeKey("sig", sharing)]));
});

it("signs what enough holders approve of, for anybody to check", async () => {
  const { statement: signed, signature, publicKey } = await team.until(alice.sign(statement));
  expect(signed).toEqual({ ...statement, until: 4e9, account: alice.agent.ledger.account });
  expect(verifyStatement(signed, signature, publicKey, 1999)).toBe(true);
  expect(verifyStatement({ ...signed, purpose: "login" }, signature, publicKey, 1999)).toBe(false);
  await expect(team.until(alice.sign({ ...statement, purpose: "login" }))).rejects.toMatchObject({
    code: "Aborted",
  });
});

it("one device at a time has a lock, and the next a higher token", async () => {
  const first = await team.until(alice.lock("backup"));
  await expect(team.until(bob.lock("backup"))).rejects.toMatchObject({ code: "Aborted" });
  first.release();
  const second = await team.until(bob.lock("backup"));
  expect(second.token).toBeGreaterThan(first.token);
  second.release();
});

it("says what it is at, and gives that up when it is told to", async () => {
  const { release } = await team.until(alice.lock("backup"));
  const waiting = bob.lock("backup");
  await team.pass(1);
  const [run] = bob.agent.playing;
  expect(run?.session.protocol).toBe("take-lock");
  expect(run?.latest()).toMatchObject({ device: "bob", session: run?.session.id });
  run?.cancel("not today");
  await expect(team.until(waiting)).rejects.toThrow(/not today/);
  expect(bob.agent.playing).toEqual([]);
  release();
});

/** The signal of the question that Carol is asked about this. */
async function questionOf(begin: () => Promise<unknown>): Promise<AbortSignal> {
  const signals: AbortSignal[] = (unanswered = []);
  begin().catch(() => undefined);
  for (let epochs = 0; epochs < 20 && signals.length === 0; epochs += 1) await team.pass(1);
  unanswered = undefined;
  return found(signals[0]);
}

it.each<[string, () => Promise<unknown>]>([
  ["deriving", () => alice.derive({ application: "mail", context: "" }, ["alice", "carol"])],
  ["signing", () => alice.sign(statement, ["alice", "carol"])],
  ["a new key", () => alice.makeKey("other", { members: names, threshold: 2 })],
  ["sharing anew", () => alice.reshare("dkd", { members: names, threshold: 3 })],
])("a question about %s is withdrawn when its session is over", async (_, begin) => {
  const signal = await questionOf(begin);
  expect(signal.aborted).toBe(false);
  for (const run of alice.agent.playing) run.cancel("too late");
  await team.pass(2);
  expect(signal.aborted).toBe(true);
});

it("a device that leaves has no share of any key that counts", async () => {
  const overtaken = await questionOf(() => alice.change({ remove: ["bob"] }));
  expect(overtaken.aborted).toBe(false);
  // Two of three are no quorum: she votes, too, though nobody says that she is on.
  await team.until(alice.removeDevice("carol"));
  expect(overtaken.aborted).toBe(true);
  expect(alice.constitution.devices.map(({ id }) => id)).toEqual(["alice", "bob"]);
  for (const keyset of ["dkd", "sig"]) {
    const share = found(await team.until(alice.key(keyset)));
    expect(share.publicPackage).toMatchObject({ members: ["alice", "bob"], threshold: 2 });
  }
  await expect(team.until(carol.sign(statement))).rejects.toMatchObject({ code: "InvalidState" });
});

it("a device that restarts leaves no lock behind", async () => {
  const { token } = await team.until(bob.lock("backup"));
  await team.restart("bob");
  await team.pass(2);
  expect(await team.until(alice.lock("backup"))).toMatchObject({ token: token + 1 });
});

it.each(["restarts", "cancels"])(
  "a device that %s while it asks for a lock keeps no voter waiting",
  async (does) => {
    const asker = accountOf(1);
    // Carol is not asked, and all three are needed: two votes are given, and decide nothing.
    const asking = asker.agent.start(takeLockProtocol, {
      params: { operation: does, lease: 600, quorum: 2, tries: 3 },
      participants: { holder: "bob", voter: ["alice", "bob"] },
      inputs: { keeper: asker.keeper },
    });
    const { ledger } = alice.agent;
    const stop = ledger.subscribe(({ type }) => {
      if (type !== "GrantOperationLock") return;
      stop();
      if (does === "cancels") asking.cancel();
      else found(team.members[1]).kill();
    });
    await team.pass(5);
    if (does === "restarts") await team.restart("bob");
    const { until, release } = await team.until(alice.lock(does));
    expect(ledger.state.lock(does)).toMatchObject({ holder: "alice", until });
    release();
  },
);

it("a device that is switched off in the midst of it goes on when it is on again", async () => {
  const sharing = alice.reshare("dkd", { threshold: 2 });
  const { account: before, ledger } = found(team.members[1]);
  const joined = new Promise<void>((resolve) => {
    ledger.subscribe(
      ({ author, type }) => author === "bob" && type === "JoinResharing" && resolve(),
    );
  });
  const switchOff = () => {
    expect(before.agent.playing.map(({ session }) => session.protocol).join()).toMatch(/resharing/);
    before.close();
  };
  await team.until(joined.then(switchOff));
  const { account } = await team.restart("bob");
  await team.until(sharing);
  const { packageHash } = found(alice.constitution.keys.find(({ keyset }) => keyset === "dkd"));
  expect(await account.shares.of(packageHash)).toBeDefined();
});
