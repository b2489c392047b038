/** A contract between `serve` and `connect`. */
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { rejected } from "../../dsl/index.ts";
import { site, stalled, watched } from "../hosts/server/shop.ts";
import { bank, shop } from "./shop/actions.ts";
import { payment } from "./shop/generated/payment.protocol.ts";

function openBank(actions: unknown) {
  const { network, time, pass } = site();
  const errors: unknown[] = [];
  const options = { server: network.server, role: "bank", time, actions, store: false };
  const onError = (error: unknown) => void errors.push(error);
  const service = serve(payment, { ...options, authenticate: () => "ann", onError } as never);
  onTestFinished(async () => void (await Promise.all([service.close(), pass(15)])));
  const pay = (payee: unknown = shop.Pay) => {
    const client = { url: network.url, role: "payee", time, params: { cents: 5 } };
    const run = connect(payment, { ...client, folder: false, actions: { payee } } as never);
    return Object.assign(watched(run.result), { run });
  };
  const restart = (): void => {
    const fresh = serve(payment, { ...options, authenticate: () => "ann", path: "/" } as never);
    onTestFinished(() => fresh.close());
    network.drop();
  };
  return { pass, pay, errors, service, restart };
}

it("gives each session the closures that are made for its user", async () => {
  const { pay, pass } = openBank(async ({ user }: { user: string }) => ({
    bank: { ...bank.Pay, Paid: () => ({ receipt: `for ${user}` }) },
  }));
  const paid = pay();
  await pass(1);
  expect(paid.value).toEqual({ receipt: "for ann" });
});

it("refuses a server's missing action at once, and a client's before it connects", async () => {
  expect(() => openBank({ bank: {} })).toThrow("Pass a function as actions.bank.Charge");
  const { pay, pass, service } = openBank({ bank: bank.Pay });
  const paid = pay({});
  await pass();
  expect(paid.error).toMatchObject({ code: "InvalidInput", where: { step: "Bill" } });
  expect(service.sessions).toBe(0);
});

it("tells the server why the actions of a session are wrong, and the client only that it failed", async () => {
  const { pay, pass, errors } = openBank(() => ({ bank: {} }));
  const paid = pay();
  await pass(1);
  expect(paid.error).toMatchObject({ code: "Aborted", reason: "ActionFailed" });
  expect(errors.map(String)).toEqual([expect.stringContaining("bank has no action for 'Charge'")]);
});

it("tells the server whose message made accept throw, and the client only that it failed", async () => {
  const Bill = { accept: () => Promise.reject(new Error("no such IBAN")) };
  const { pay, pass, errors } = openBank({ bank: { ...bank.Pay, Bill } });
  const paid = pay();
  await pass(1);
  const named = /accept threw on the message that client-\w+ sent at Bill.*return rejected/;
  expect(errors.map(String)).toEqual([expect.stringMatching(named)]);
  expect(paid.error).toMatchObject({ code: "Aborted", reason: "ActionFailed", blamed: [] });
  expect(String(paid.error)).not.toMatch(/IBAN|accept/);
});

it("tells the client the word of a private rejection", async () => {
  const Bill = { accept: () => rejected("Frozen", "the account is frozen") };
  const { pay, pass } = openBank({ bank: { ...bank.Pay, Bill } });
  const paid = pay();
  await pass(1);
  expect(paid.error).toMatchObject({ code: "Aborted", reason: "Rejected", detail: "Frozen" });
});

const undoable = {
  bank: { Charge: { run: () => ({ id: 7 }), undo: () => 0 }, Paid: stalled().run },
};

it.each([
  ["an undo", undoable, "OutcomeUnknown"],
  ["actions that are made for each session", () => undoable, "OutcomeUnknown"],
  ["no side effect", { bank: { ...bank.Pay, Paid: stalled().run } }, "ServerRestarted"],
])("tells a client that loses a server with %s what is known", async (_, actions, reason) => {
  const { pay, pass, restart } = openBank(actions);
  const paid = pay();
  await pass();
  restart();
  await pass(1);
  expect(paid.error).toMatchObject({ reason });
});

it("undoes a charge that answers after the client has cancelled", async () => {
  const [charge, undone] = [stalled(), [] as unknown[]];
  const Charge = { run: charge.run, undo: (...given: unknown[]) => undone.push(given) };
  const { pay, pass, errors } = openBank({ bank: { ...bank.Pay, Charge } });
  const paid = pay();
  await pass(1);
  paid.run.cancel();
  await pass(1);
  charge.resolve({ id: 7 });
  await pass(1);
  const call = expect.objectContaining({ step: "Charge", idempotencyKey: expect.any(String) });
  expect(undone).toEqual([[{ id: 7 }, call]]);
  expect(errors.map(String).join()).not.toContain("idempotency key");
});

it("reports an undo that throws as an orphan", async () => {
  const undo = () => Promise.reject(new Error("the bank is closed"));
  const Paid = () => Promise.reject(new Error("no paper"));
  const { pay, pass, errors } = openBank({
    bank: { Charge: { run: () => ({ id: 7 }), undo }, Paid },
  });
  pay();
  await pass(1);
  expect(errors).toContainEqual(
    expect.objectContaining({ reason: "Orphaned", cause: new Error("the bank is closed") }),
  );
});

it("undoes a client's action if the server then fails to save", async () => {
  const { network, time, pass } = site();
  const undone: unknown[] = [];
  const service = serve(payment, {
    server: network.server,
    role: "bank",
    time,
    authenticate: () => true,
    actions: { bank: bank.Pay },
    store: false,
    save: () => Promise.reject(new Error("the disk is full")),
    onError: () => undefined,
  });
  const Bill = { run: () => ({ account: "mine" }), undo: (bill: unknown) => undone.push(bill) };
  const client = { url: network.url, role: "payee", time, params: { cents: 5 } } as const;
  const paid = watched(
    connect(payment, { ...client, folder: false, actions: { payee: { Bill } } }).result,
  );
  await pass(5);
  expect(paid.error).toMatchObject({ reason: "SaveFailed" });
  expect(undone).toEqual([{ account: "mine" }]);
  await Promise.all([service.close(), pass(15)]);
});
