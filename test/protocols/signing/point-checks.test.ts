/** Repeated order checks would make a large signature miss its deadline, which no test on a virtual clock can see. */
import { afterAll, expect, it, vi } from "vitest";

const checked: string[] = [];

vi.resetModules();
vi.doMock(import("@noble/curves/ed25519.js"), async (original) => {
  const library = await original();
  class Point extends library.ed25519.Point {
    static override fromBytes(bytes: Uint8Array, zip215?: boolean) {
      const { X, Y, Z, T } = super.fromBytes(bytes, zip215);
      return new Point(X, Y, Z, T);
    }

    override isTorsionFree() {
      checked.push(this.toHex());
      return super.isTorsionFree();
    }
  }
  return { ...library, ed25519: { ...library.ed25519, Point } };
});
afterAll(() => {
  vi.doUnmock(import("@noble/curves/ed25519.js"));
  vi.resetModules();
});

const { accepted } = await import("../../../dsl/index.ts");
const { signThreshold } = await import("../../../protocols/index.ts");
const { DeviceAgent, virtualClock } = await import("../../../runtime/index.ts");
const { found, stageOf } = await import("../../runtime/stage.ts");
const { everyone, sessionOf, shares, statement, vault } = await import("./scene.ts");

it.each([1, 3])(
  "a device checks each point once in each of %i concurrent sessions",
  async (count) => {
    const stage = stageOf(5);
    const signers = everyone.slice(0, 3);
    const sessions = Array.from({ length: count }, (_, at) =>
      sessionOf(stage, signers, statement, at),
    );
    const time = virtualClock();
    checked.length = 0;
    await Promise.all(
      signers.flatMap((id, at) => {
        const agent = new DeviceAgent({ device: stage.device(id), ledger: stage.ledger(id), time });
        const inputs = { key: found(shares[at]), nonces: vault(), approve: () => accepted };
        return sessions.map((session) => signThreshold(agent, session, inputs));
      }),
    );
    // Three commitments of two points, two peers' verifying shares, and the group key.
    expect(checked).toHaveLength(count * signers.length * 9);
  },
);
