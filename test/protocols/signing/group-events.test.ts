/** Events that the account's group signs: a device that writes one asks the others, and none can do without them. */
import { describe, expect, it } from "vitest";
import { AskToPay, OrderPayment } from "../../fixtures/protocols/payment/choreography.ts";
import { payment } from "../../fixtures/protocols/payment/generated/payment.protocol.ts";
import { accepted } from "../../../dsl/index.ts";
import { isEventWait } from "../../../dsl/projection/script.ts";
import { aboutKey, memoryMarks } from "../../../protocols/index.ts";
import { countersigning } from "../../../protocols/signing/countersign.ts";
import { eventSigning } from "../../../protocols/signing/event-signing.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { DeviceAgent, openSession, snapshotOf, verifyEvidence } from "../../../runtime/index.ts";
import { accountSays } from "../../../runtime/membership/account-says.ts";
import { evidenceOn } from "../../../runtime/monitor/evidence.ts";
import { voteEvent } from "../../../runtime/membership/propose.ts";
import type { Session } from "../../../runtime/index.ts";
import type { Group } from "../../../runtime/session/send/group.ts";
import { write } from "../../runtime/forge.ts";
import { found, votesOfAlice } from "../../runtime/stage.ts";
import { lying } from "../lying.ts";
import { SilentVault, companyOf, inputs, order, pay, slow, values } from "./company.ts";
import type { Company } from "./company.ts";
import { vault } from "./scene.ts";

const orders = (company: Company, { id }: Session) =>
  company.ledger("bob").events({ session: id, step: "Order" });

const fail = (error: unknown): never => {
  throw error;
};

/** All devices drop what is over. */
async function dropSessions(company: Company): Promise<void> {
  const ledger = company.ledger("alice");
  const alice = { id: "alice", voting: votesOfAlice };
  const isSigned = () => ledger.state.sessions().some(({ status }) => status === "Completed");
  await company.until(accountSays(ledger, isSigned));
  const { epoch } = ledger;
  const snapshot = snapshotOf(ledger, epoch + 1);
  ledger.append(voteEvent(ledger, alice, "CommitSnapshot", snapshot, epoch).bytes);
  await slow();
  for (const id of company.names) expect(company.ledger(id).compact().length).toBeGreaterThan(0);
}

describe("an event of the group", () => {
  it("counts between five devices, one of which is silent, and one lies; they cost a short wait in all", async () => {
    const random = seededEntropy("silent");
    const company = companyOf(5, 3, {
      bob: { nonces: new SilentVault({ marks: memoryMarks(), random }) },
      carol: {
        key: () => ({ ...company.shareOf("carol"), secret: company.shareOf("bob").secret }),
      },
      dave: { approve: slow },
      erin: { approve: slow },
    });
    expect(values(await pay(company).endings)).toEqual(company.names.map(() => order));
    expect(company.clock.epoch()).toBe(3);
    expect(values(await pay(company).endings)).toEqual(company.names.map(() => order));
    expect(company.clock.epoch()).toBe(3);
  });

  it("is signed by one device, where the account's key takes no more", async () => {
    const company = companyOf(2, 1);
    const { session, endings } = pay(company);
    expect(values(await endings)).toEqual([order, order]);
    const protocols = company.ledger("alice").state.sessions();
    expect(protocols.map(({ protocol }) => protocol)).toEqual(["payment"]);
    expect(orders(company, session)).toHaveLength(1);
  });

  it("is not signed where the others would not count it", async () => {
    const company = companyOf(3, 2);
    const { treasurer, member } = payment.scripts;
    const overpaid = () => ({ ...order, amount: 91 });
    const scripts = {
      treasurer: { ...treasurer, steps: lying(treasurer, "Order", overpaid).steps },
      member,
    };
    const { session, endings } = pay(company, { ...payment, scripts });
    for (const error of values(await endings)) expect(error).toMatchObject({ blamed: [] });
    expect(orders(company, session)).toEqual([]);
  });

  it("is not signed by devices that take no part in its session", async () => {
    const company = companyOf(3, 2);
    const participants = { treasurer: "alice", member: ["alice"] };
    const { result } = company
      .agent("alice")
      .start(payment, { participants, params: order, inputs });
    await expect(company.until(result)).rejects.toMatchObject({
      code: "InvalidState",
      what: "the group cannot be asked to sign: the session has only 1 of the 2 required share holders",
    });
  });
});

describe("a device that has something signed", () => {
  it.each([
    ["though the others would count that too", false],
    ["nor once they have started again, and dropped the session in which they signed", true],
  ])("has nothing else signed in its place, %s", async (_, isForgotten) => {
    let group: Group | undefined;
    const first = new AbortController();
    const once = { signal: first.signal };
    const signs = { bob: once, carol: once };
    const company = companyOf(3, 2, signs, (id, made) => id === "alice" && (group = made));
    const alice = company.agent("alice");
    const session = sessionOf(company, company.groupKey);
    const { member } = payment.scripts;
    // They would count whatever she orders.
    const steps = member.steps.map((node) =>
      isEventWait(node) ? { ...node, accept: () => accepted } : node,
    );
    const scripts = { ...payment.scripts, member: { ...member, steps } };
    const run = (agent: DeviceAgent): void =>
      void agent.run(session, scripts, inputs).catch(() => undefined);
    for (const id of ["bob", "carol"]) run(company.agent(id));
    for (const id of ["bob", "carol"]) {
      write(alice.ledger, alice.device, session, `Ask.${id}`, AskToPay, { why: order.bill });
    }
    const place = { session: session.id, step: "Order", iteration: 0, type: "OrderPayment" };
    const event = { ...place, account: session.account, author: "alice", payload: order };
    const other = { ...order, amount: 80 };
    const { signal } = new AbortController();
    const ask = (payload: unknown) =>
      company.until(Promise.resolve(found(group).sign({ ...event, payload }, session, signal)));
    expect((await ask(order)).says).toEqual(order);
    // One that runs again, and would say something else, gets the signature of the first.
    expect((await ask(other)).says).toEqual(order);
    if (isForgotten) {
      first.abort();
      await dropSessions(company);
      for (const id of ["bob", "carol"]) {
        const { device, ledger, time } = company.agent(id);
        const own = { key: () => company.shareOf(id), nonces: vault(), onError: fail };
        run(new DeviceAgent({ device, ledger, time, group: countersigning(own) }));
      }
    }
    const signer = ["alice", "bob", "carol"];
    const { publicPackage } = company.shareOf("alice");
    const cheating = alice.start(eventSigning, {
      participants: { coordinator: "alice", signer },
      params: { ...aboutKey(publicPackage), attempts: 2, event: { ...place, payload: other } },
      inputs: {
        key: company.shareOf("alice"),
        nonces: vault(),
        approve: () => accepted,
        approveEvent: () => accepted,
      },
    });
    await expect(company.until(cheating.result)).rejects.toMatchObject({ code: "Aborted" });
    const left = alice.ledger.events({ session: cheating.session.id, step: "aborted.signer" });
    for (const id of ["bob", "carol"]) {
      expect(left.find(({ author }) => author === id)?.payload).toMatchObject({
        reason: expect.stringContaining("SignedAnother") as string,
      });
    }
  });
});

it("a device that asks in another's name is not heard", async () => {
  const company = companyOf(3, 2);
  const session = sessionOf(company, company.groupKey);
  const { publicPackage } = company.shareOf("carol");
  const event = { session: session.id, step: "Order", iteration: 0, type: "OrderPayment" };
  const run = company.agent("carol").start(eventSigning, {
    participants: { coordinator: "alice", signer: company.names },
    params: { ...aboutKey(publicPackage), attempts: 2, event: { ...event, payload: order } },
    inputs: {
      key: company.shareOf("carol"),
      nonces: vault(),
      approve: () => accepted,
      approveEvent: () => accepted,
    },
  });
  await expect(company.until(run.result)).rejects.toMatchObject({
    code: "Timeout",
    where: { step: "Commit" },
    missing: ["alice", "bob"],
  });
});

describe("a device that does without the group", () => {
  it("is blamed by all who hear it, with evidence for anybody", async () => {
    const company = companyOf(3, 2);
    const { session: before, endings } = pay(company);
    await endings;
    const signed = found(orders(company, before)[0]).payload;
    for (const payload of [{ says: order, group: new Uint8Array(64) }, signed]) {
      const { ledger } = company;
      const session = sessionOf(company, before.groupKey);
      const alice = company.agent("alice").device;
      for (const id of ["bob", "carol"]) {
        write(ledger("alice"), alice, session, `Ask.${id}`, AskToPay, { why: order.bill });
      }
      write(ledger("alice"), alice, session, "Order", OrderPayment, payload);
      await company.until(new Promise((resolve) => setImmediate(resolve)));
      const heard = company
        .agent("bob")
        .run(session, payment.scripts, inputs)
        .catch((error: unknown) => error);
      expect(await company.until(heard)).toMatchObject({
        blamed: [{ device: "alice", reason: "NotSigned" }],
      });
      const [evidence] = evidenceOn(ledger("carol"), session, payment.scripts);
      const { roster } = company;
      expect(verifyEvidence(found(evidence), { roster, scripts: payment.scripts })).toMatchObject({
        status: "proved",
        device: "alice",
        code: "NotSigned",
      });
    }
  });

  it("finds nobody who takes part under a key of its own", async () => {
    const company = companyOf(3, 2);
    const own = company.agent("alice").device.signing.publicKey;
    const run = company.agent("bob").run(sessionOf(company, own), payment.scripts, inputs);
    await expect(company.until(run)).rejects.toMatchObject({
      code: "Aborted",
      what: "this device cancelled its part: the session's group key is not the account's",
    });
  });
});

let sessions = 0;

function sessionOf({ roster }: Company, groupKey: Uint8Array | undefined): Session {
  sessions += 1;
  return openSession({
    roster,
    script: { protocol: "payment", digest: payment.digest },
    params: order,
    groupKey,
    participants: { treasurer: "alice", member: ["bob", "carol"] },
    nonce: new Uint8Array(16).fill(sessions),
  });
}
