/**
 * The devices of one account generate a shared key, derive a key from it for a context, and show
 * that they all got the same one.
 *
 * Run it with `npm run derive -- --context "mail@example.org" --devices 5 --threshold 3`.
 */
import { ProtocolError, accepted } from "aura-choreography/dsl";
import { aboutKey, dkdProtocol } from "aura-choreography/protocols";
import type { DerivedKey, KeyShare } from "aura-choreography/protocols";
import { toHex, wallClock } from "aura-choreography/runtime";
import { Account } from "./account.ts";
import { openFleet } from "./fleet.ts";
import type { Fleet } from "./fleet.ts";
import { readOptions } from "./options.ts";
import type { DeriveOptions } from "./options.ts";
import { timeline } from "./timeline.ts";

try {
  await derive(readOptions(process.argv.slice(2)));
} catch (error) {
  if (!(error instanceof ProtocolError)) throw error;
  console.error(error.message);
  process.exitCode = error.code === "InvalidInput" || error.code === "Storage" ? 2 : 1;
}

async function derive(options: DeriveOptions): Promise<void> {
  const { context, account, devices, threshold } = options;
  console.log(`Account '${account}': ${devices} devices, any ${threshold} of which derive a key.`);
  const stored = new Account(options);
  const observe = timeline(wallClock({ epochMs: 1 }), console.log);
  const fleet = await openFleet(stored.devices(), wallClock({ epochMs: 1000 }), observe);
  try {
    const shares = await stored.keyShares(fleet);
    const keys = await deriveOn(fleet, shares, options);
    show(context, fleet, keys);
  } finally {
    fleet.close();
  }
}

async function deriveOn(
  fleet: Fleet,
  shares: readonly KeyShare[],
  { context, application }: DeriveOptions,
): Promise<readonly DerivedKey[]> {
  const [share] = shares;
  const [coordinator] = fleet.devices;
  if (share === undefined || coordinator === undefined) return [];
  const participant = fleet.devices.map(({ id }) => id);
  const about = {
    params: aboutKey(share.publicPackage),
    participants: { coordinator: coordinator.id, participant },
  };
  return fleet.run(dkdProtocol, about, (index) => ({
    key: shares[index] ?? share,
    approve: () => accepted,
    request: { application, context },
  }));
}

function show(context: string, fleet: Fleet, keys: readonly DerivedKey[]): void {
  console.log(`\nKey for '${context}', as each device derived it:`);
  keys.forEach(({ publicKey, checkValue }, index) => {
    const device = (fleet.devices[index]?.id ?? "").padEnd(10);
    console.log(`  ${device} ${toHex(publicKey)}  check ${toHex(checkValue)}`);
  });
  const distinct = new Set(keys.map(({ publicKey }) => toHex(publicKey))).size;
  if (distinct === 1) {
    console.log(`Equal on all ${keys.length} devices.`);
    return;
  }
  throw new ProtocolError({
    code: "InvalidState",
    what: `the devices derived ${distinct} different keys`,
    todo: "Report this as a defect",
  });
}
