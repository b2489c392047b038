import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { serve } from "../../hosts/server/index.ts";
import { virtualClock } from "../../runtime/index.ts";
import { bank, shop } from "../contracts/shop/actions.ts";
import { sale } from "../contracts/shop/generated/sale.protocol.ts";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { unpack } from "./tools/archive.ts";
import { webSession } from "./web-session.ts";

it("finishes a session from the first layout of a server's store and a client's folder", async () => {
  const folder = temporaryFolder();
  unpack(new URL("fixtures/web-1.json.br", import.meta.url), folder);
  const { run, users, close } = await webSession(folder, () => ({ address: "Oak Lane" }), "ann");
  onTestFinished(close);
  await run.result;
  expect(users).toEqual(["ann"]);
});

it("gives that session only to its user, if the client has a credential", async () => {
  const folder = temporaryFolder();
  unpack(new URL("fixtures/web-1.json.br", import.meta.url), folder);
  const bob = await webSession(folder, () => ({ address: "Oak Lane" }), "bob", "token-of-bob");
  await expect(bob.run.result).rejects.toMatchObject({ code: "NotAdmitted" });
  await bob.close();
  const ann = await webSession(folder, () => ({ address: "Oak Lane" }), "ann", "token-of-ann");
  onTestFinished(ann.close);
  await ann.run.result;
  expect([bob.users, ann.users]).toEqual([[], ["ann"]]);
});

it("lists that session for its user, before any client has woken it", async () => {
  const folder = temporaryFolder();
  unpack(new URL("fixtures/web-1.json.br", import.meta.url), folder);
  const service = serve(sale, {
    time: virtualClock(),
    role: ["shop", "bank"],
    store: join(folder, "server"),
    invitedOnly: true,
    actions: { shop, bank },
  });
  onTestFinished(() => service.close());
  expect(await service.list({ user: "ann" })).toMatchObject([
    { room: "tea", params: { item: "tea" } },
  ]);
  expect(await service.list({ user: "bob" })).toEqual([]);
});
