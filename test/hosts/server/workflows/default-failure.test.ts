/** What a failed step does without the option `onFailure`, on `serve` and on `fleet`. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import * as manifests from "../../../../hosts/server/store/stored-manifest.ts";
import { fleet } from "../../../../runtime/simulator/testing.ts";
import { banked } from "../../../contracts/deposit/generated/banked.protocol.ts";
import { delegated } from "../../../contracts/deposit/generated/delegated.protocol.ts";
import { deposit } from "../../../contracts/deposit/generated/deposit.protocol.ts";
import { signed } from "../../../contracts/deposit/generated/signed.protocol.ts";
import { tenancy } from "../../../contracts/deposit/generated/tenancy.protocol.ts";
import type { AnyProtocol } from "../cluster.ts";
import { DAY, officeOf } from "./office.ts";
import type { OfficeOptions } from "./office.ts";

type Fault = "Deposit" | "Return" | "save";

function booksWith(
  fault: Fault | undefined,
  fail = (): unknown => Promise.reject(new Error("reset")),
) {
  const log: string[] = [];
  const step = (name: string) => () => (books.fault === name ? fail() : (log.push(name), 9));
  const { promise: deposited, resolve } = withResolvers();
  const Hold = { run: step("Hold"), undo: () => void log.push("release") };
  const [Deposit, Return] = [step("Deposit"), step("Return")];
  const actions: Record<string, object> = {
    deposit: { landlord: { Hold, Deposit, Return } },
    signed: { landlord: { Return } },
    delegated: { landlord: { Held: { Hold, Deposit }, Return } },
    banked: { bank: { Hold, Deposit }, landlord: { Return: () => deposited.then(Return) } },
    tenancy: { landlord: { Deposit, Return } },
  };
  const books = { fault, log, actions, save: step("save"), releaseReturn: resolve };
  return books;
}

function withResolvers() {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((done) => (resolve = done));
  return { promise, resolve };
}

type Books = ReturnType<typeof booksWith>;

const serverRoles = ({ roles }: AnyProtocol) =>
  Object.keys(roles).filter((role) => role !== "tenant");

function served(protocol: AnyProtocol, books: Books, options: OfficeOptions = {}) {
  return officeOf("SQLite", protocol, {
    role: serverRoles(protocol),
    onFailure: undefined,
    actions: books.actions[protocol.name],
    save: books.save,
    ...options,
  });
}

const COMMITTED = [deposit, signed, delegated, banked, tenancy].map(
  (each) => [each.name, each] as const,
);

describe("a client's session", () => {
  test.each(COMMITTED)(
    "%s stalls after its commit point, and a retry pays",
    async (_, protocol) => {
      const books = booksWith("Return");
      const office = await served(protocol, books);
      const client = office.cluster.connect({ role: "tenant" });
      await office.cluster.pass(1);
      books.releaseReturn();
      await office.cluster.pass(400);
      await office.restart();
      await office.cluster.pass(7200);
      const [entry] = await office.service.list();
      expect([entry?.stalled?.step, client.error]).toEqual(["Return", undefined]);
      expect(office.cluster.errors).toMatchObject([{ reason: "Stalled" }]);
      books.fault = undefined;
      await office.service.retry(entry?.id ?? "");
      await office.cluster.pass(10);
      expect(client.value).toBe(9);
      expect(books.log).not.toContain("release");
    },
  );

  test("stalls if its save fails after a commit point", async () => {
    const office = await served(deposit, booksWith("save"));
    office.cluster.connect({ role: "tenant" });
    await office.cluster.pass(10);
    expect(await office.service.list()).toMatchObject([{ stalled: { step: "save" } }]);
    expect(office.cluster.errors).toMatchObject([{ reason: "Stalled" }]);
  });

  test.each([
    ["throws", undefined],
    ["hangs", () => new Promise(() => undefined)],
  ])("is undone if an action %s before the commit point", async (_, fail) => {
    const books = booksWith("Deposit", fail);
    const office = await served(deposit, books);
    const client = office.cluster.connect({ role: "tenant" });
    await office.cluster.pass(3 * 3600);
    expect(client.error).toBeDefined();
    expect([books.log, await office.service.list()]).toEqual([["Hold", "release"], []]);
  });

  test("is never left half final by a failure that crosses another role's commit point", async () => {
    const books = booksWith("Return");
    const Deposit = () => (books.releaseReturn(), 9);
    const { bank, landlord } = books.actions["banked"] as Record<string, object>;
    const office = await served(banked, books, {
      actions: { bank: { ...bank, Deposit }, landlord },
    });
    office.cluster.connect({ role: "tenant" });
    await office.cluster.pass(60);
    const isStalled = (await office.service.list())[0]?.stalled !== undefined;
    expect(books.log).toEqual(isStalled ? ["Hold"] : ["Hold", "release"]);
  });
});

describe("a session of service.start", () => {
  const role = ["tenant", "landlord"];

  test("stalls before any commit point, and warns without onError", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
    onTestFinished(() => warn.mockRestore());
    const office = await served(deposit, booksWith("Deposit"), { role, onError: undefined });
    await office.service.start({ id: "d" });
    await office.cluster.pass(DAY);
    expect(await office.service.list()).toMatchObject([{ stalled: { step: "Deposit" } }]);
    expect(warn.mock.calls.map(([warning]) => String(warning)).join()).toMatch(
      /is stalled.*service\.retry\("d"\)/,
    );
  });

  test('ends with onFailure: "abort"', async () => {
    const office = await served(deposit, booksWith("Return"), { role, onFailure: "abort" });
    await office.service.start({ id: "d" });
    await expect(office.service.result("d")).rejects.toMatchObject({ code: "ActionFailed" });
  });

  test.each([
    [undefined, { error: { code: "ActionFailed" } }],
    ["stall", { stalled: { step: "Return" } }],
  ] as const)(
    "that 0.5 began fails as it did there, with onFailure: %s",
    async (onFailure, end) => {
      const { encodeManifest } = manifests;
      const encoding = vi
        .spyOn(manifests, "encodeManifest")
        .mockImplementation((manifest) => encodeManifest({ ...manifest, defaultRule: undefined }));
      onTestFinished(() => encoding.mockRestore());
      const office = await served(tenancy, booksWith("Return"), { role });
      await office.service.start({ id: "d" });
      await office.restart({ onFailure });
      encoding.mockRestore();
      await office.cluster.pass(3600);
      expect(await office.service.list({ id: "d" })).toMatchObject([end]);
    },
  );
});

describe("fleet", () => {
  async function simulated(protocol: AnyProtocol, books: Books, tenant: string) {
    const world = fleet("app", "ann");
    const { runs } = await world.start(protocol, {
      participants: {
        ...Object.fromEntries(serverRoles(protocol).map((role) => [role, "app"])),
        tenant,
      },
      server: "app",
      actionTimeout: 0,
      actions: books.actions[protocol.name],
    } as never);
    await world.skip(1);
    books.releaseReturn();
    await world.skip(400);
    await world.restart("app");
    await world.skip("3h");
    return runs["app"];
  }

  test.each(COMMITTED)(
    "%s stalls after its commit point, and a retry pays",
    async (_, protocol) => {
      const books = booksWith("Return");
      const run = await simulated(protocol, books, "ann");
      expect(run?.stalled?.step).toBe("Return");
      books.fault = undefined;
      await run?.retry();
      expect(await run?.result).toBe(9);
    },
  );

  test.each([
    ["ann", undefined, ["Hold", "release"]],
    ["app", "Deposit", ["Hold"]],
  ])("before a commit point, with the tenant on %s", async (tenant, step, log) => {
    const books = booksWith("Deposit");
    const run = await simulated(deposit, books, tenant);
    expect([run?.stalled?.step, books.log]).toEqual([step, log]);
  });
});
