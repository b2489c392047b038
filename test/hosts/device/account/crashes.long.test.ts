/** A device loses power at a disk write in the middle of an operation. The operation finishes without being called again. */
import { describe, expect, it } from "vitest";
import { ProtocolError } from "../../../../dsl/index.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { sized } from "../../../seed.ts";
import { DAY } from "../world/world.ts";
import { MAIL, Scene, of } from "./scene.ts";

/** An operation that has just been started. */
interface Running {
  readonly w: Scene;
  readonly expectFinished: () => Promise<void>;
}

interface Operation {
  readonly start: () => Promise<Running>;
  /** The devices to crash. */
  readonly devices: readonly string[];
  /** Epochs in which it finishes without a crash. */
  readonly epochs: number;
}

const POINTS = sized(3, 60);

async function startRecovery(): Promise<Running> {
  const w = await Scene.create(["phone"], ["bob", "cy"]);
  for (const keyset of ["dkd", "sig"]) await w.run(w.on("phone").makeKey(keyset, of(1, "phone")));
  await w.run(w.on("phone").entrust(["dkd", "sig"], of(2, "bob", "cy")));
  const derived = await w.run(w.on("phone").derive(MAIL));
  await w.close("phone");
  await w.recover("bob", "new");
  const expectFinished = async (): Promise<void> => {
    const restored = { ...of(1, "new"), hasShare: true };
    expect(await w.on("new").status()).toMatchObject({ keys: [restored, restored], pending: [] });
    expect(await w.run(w.on("new").derive(MAIL))).toEqual(derived);
    for (const guardian of ["bob", "cy"])
      expect(w.home(guardian).constitution.hash).toBe(w.home("new").constitution.hash);
  };
  return { w, expectFinished };
}

async function startRemoval(): Promise<Running> {
  const w = await Scene.create(["laptop", "phone", "tablet"]);
  await w.run(w.on("laptop").makeKey("dkd", of(2, "laptop", "phone")));
  await w.settle();
  let lacksConsent = false;
  w.on("laptop")
    .removeDevice("phone")
    .catch((error: unknown) => {
      lacksConsent =
        error instanceof ProtocolError &&
        error.code === "Timeout" &&
        error.where.step === "Consent";
    });
  const expectFinished = async (): Promise<void> => {
    // The tablet crashed before it consented. Nothing has begun, and the error says to call again.
    if (lacksConsent)
      await w.run(
        w
          .on("laptop")
          .removeDevice("phone")
          .then(() => w.sleep(100)),
      );
    expect(await w.on("tablet").status()).toMatchObject({
      keys: [{ ...of(2, "laptop", "tablet"), hasShare: true }],
      pending: [],
    });
    expect(w.home("tablet").constitution.former).toMatchObject([{ id: "phone" }]);
    w.device("phone").errors.length = 0;
  };
  return { w, expectFinished };
}

const operations: Readonly<Record<string, Operation>> = {
  "a recovery": { start: startRecovery, devices: ["new", "bob", "cy"], epochs: 3 * DAY },
  "the replacement of a phone": { start: startRemoval, devices: ["laptop", "tablet"], epochs: 100 },
};

/** Each device's disk writes in a run without a crash. The simulator repeats that run up to the crash. */
async function countWrites({ start, devices, epochs }: Operation): Promise<readonly number[]> {
  const { w, expectFinished } = await start();
  const never = Number.MAX_SAFE_INTEGER;
  for (const name of devices) w.crash(name, never);
  await w.pass(epochs);
  const writes = devices.map((name) => never - w.device(name).writesUntilCrash);
  await expectFinished();
  return writes;
}

const counts = new Map<Operation, Promise<readonly number[]>>();

describe.each(Object.entries(operations))("%s", (_, operation) => {
  const { start, devices, epochs } = operation;
  const points = Array.from({ length: POINTS }, (__, index) => ({
    name: devices[index % devices.length] ?? "",
    percent: Math.round((100 * (index + 0.5)) / POINTS),
  }));

  it.each(points)("finishes although $name crashes at $percent% of its writes", async (point) => {
    const { name, percent } = point;
    const writes = await getOrMake(counts, operation, () => countWrites(operation));
    const total = writes[devices.indexOf(name)] ?? 0;
    const { w, expectFinished } = await start();
    w.crash(name, Math.floor((total * percent) / 100));
    // Throws if the crash point is not reached.
    await w.until(() => w.device(name).home === undefined, epochs);
    // Lets the peers notice that it has gone.
    w.crash(name);
    await w.pass(100);
    await w.open(name);
    await w.pass(epochs + DAY);
    await expectFinished();
  });
});
