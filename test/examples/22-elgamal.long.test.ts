/** The ElGamal lesson through an account's life, its npm script and its guide. Reads dist/. */
import { exec } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { decrypt } from "../../examples/22-elgamal/generated/decrypt.protocol.ts";
import { encrypt } from "../../examples/22-elgamal/reader.ts";
import { storedOn } from "../hosts/device/keys/stores.ts";
import { DAY, World } from "../hosts/device/world/world.ts";
import { found } from "../runtime/stage.ts";

it("decrypts after a resharing, a removal and a recovery, and keeps no earlier share", async () => {
  const world = new World();
  const devices = ["laptop", "phone", "tablet"];
  const laptop = await world.account(devices, ["bea", "cyd"]);
  await world.run(laptop.makeKey("vault", { members: devices, threshold: 2 }));
  await world.run(laptop.entrust(["vault"], { members: ["bea", "cyd"], threshold: 2 }));
  const params = encrypt((await laptop.publicPackage("vault")).groupKey, "fern", randomBytes);
  const onRun = ({ result }: { result: Promise<unknown> }) => void result.catch(() => undefined);
  const serve = (name: string) => world.home(name).handle(decrypt, () => ({ onRun }));
  const read = async (reader: string) => {
    const { members: holder } = await world.home(reader).publicPackage("vault");
    return world.home(reader).start(decrypt, { participants: { reader, holder }, params }).result;
  };
  const earlier: Record<string, Uint8Array> = {};
  /** Decrypts, and checks each of the devices that are left for the shares of earlier stages. */
  const check = async (stage: string, holders: readonly string[], others: readonly string[]) => {
    await world.settle();
    for (const name of holders) expect(await world.run(read(name))).toBe("fern");
    await world.settle();
    for (const name of [...holders, ...others])
      expect(storedOn(world.device(name), earlier)).toEqual([]);
    for (const name of holders) {
      const { secret } = found(await world.home(name).account.key("vault"));
      expect(storedOn(world.device(name), { secret })).toEqual(["secret"]);
      earlier[`${name} ${stage}`] = secret;
    }
  };
  devices.forEach(serve);
  await check("at first", devices, ["bea", "cyd"]);

  // The session stays open across the resharing, after the laptop has used its share.
  await world.close("phone");
  const participants = { reader: "laptop", holder: ["laptop", "phone"] };
  const open = laptop.start(decrypt, { participants, params, pace: 1000 });
  await world.settle();
  await world.open("phone");
  await world.run(laptop.reshare("vault"));
  await world.settle();
  expect(storedOn(world.device("laptop"), earlier)).toEqual([]);
  serve("phone");
  await expect(world.run(open.result)).rejects.toMatchObject({ reason: "StaleKey" });
  await check("reshared", devices, ["bea", "cyd"]);

  await world.close("tablet");
  await world.run(laptop.lost("tablet"));
  for (const guardian of ["bea", "cyd"]) await world.run(world.home(guardian).lost("tablet"));
  await check("after the removal", ["laptop", "phone"], ["bea", "cyd"]);

  await world.close("laptop", "phone");
  const { recovered } = await world.recover("bea", "new-phone");
  await world.run(recovered, 5 * DAY);
  serve("new-phone");
  await check("recovered", ["new-phone"], ["bea", "cyd"]);
  expect(world.errors).toEqual([]);
}, 240_000);

it.each(["choreography", "proof", "holder", "reader", "order.test-d", "trial", "main"])(
  "the guide shows %s.ts as it is",
  (name) => {
    const source = readFileSync(`examples/22-elgamal/${name}.ts`, "utf8");
    const shown = source.replace(/^\/\*\*.*\*\/\n/, "").replaceAll('.ts";', '.js";');
    expect(readFileSync("docs/guides/cryptography.md", "utf8")).toContain(
      `\`\`\`mts ${name}.ts\n${shown}\`\`\``,
    );
  },
);

it("the README shows lines of its choreography", () => {
  const dense = (text: string) => text.replaceAll(/\s/g, "");
  const [, shown = "none"] =
    /```js examples\/22-elgamal\S+\n(.*?)```/s.exec(readFileSync("README.md", "utf8")) ?? [];
  expect(dense(readFileSync("examples/22-elgamal/choreography.ts", "utf8"))).toContain(
    dense(shown),
  );
});

it("its npm script tests, simulates, attacks, verifies and runs it", async () => {
  // Other tests read dist/ meanwhile, so it must not be built again.
  const script = manifest.scripts.elgamal.replace("npm run --silent build && ", "");
  const PATH = `${process.cwd()}/node_modules/.bin:${process.env["PATH"]}`;
  const { stdout } = await promisify(exec)(script, { env: { ...process.env, PATH } });
  expect(stdout).toMatch(
    /10 runs.*BadProof +bob +the honest result.*holds.*Without the tablet: The spare/s,
  );
}, 240_000);
