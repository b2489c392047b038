/** A guest, a host and a platform on each kind of host, with prompts that a test answers by name. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { contact } from "../../../hosts/device/index.ts";
import type { Prompt, ProtocolError } from "../../../index.ts";
import type { Deal } from "../../fuzz/hosts/compile.ts";
import { World } from "../device/world/world.ts";
import { Cluster } from "../server/cluster.ts";

const ROLES = ["platform", "guest", "host"] as const;

type Person = "guest" | "host";

export interface Booking {
  readonly protocol: unknown;
  readonly actions: Readonly<Record<(typeof ROLES)[number], object>>;
  /** @param now in seconds */
  readonly params?: (now: number) => object;
}

export interface Parties {
  readonly screens: Screens;
  /** In seconds. */
  readonly now: () => number;
  /** Time passes until the condition holds, for at most so many seconds. */
  readonly pass: (seconds: number, until?: () => boolean) => Promise<unknown>;
  readonly close: (person: Person) => Promise<void>;
  readonly reopen: (person: Person) => Promise<void>;
}

interface Run {
  readonly result: Promise<unknown>;
  prompts(): AsyncIterable<Prompt>;
}

/** The prompts and outcomes of the runs that are not closed. */
class Screens {
  /** By role: its result, or the reason of its error. */
  readonly ends: Record<string, unknown> = {};
  readonly #shown = new Map<string, Prompt[]>();

  get open(): readonly Prompt[] {
    return [...this.#shown.values()].flat().filter(({ signal }) => !signal.aborted);
  }

  async show(role: string, run: Run): Promise<void> {
    const prompts: Prompt[] = [];
    const end = (outcome: unknown): void => {
      if (this.#shown.get(role) === prompts) this.ends[role] = outcome;
    };
    this.#shown.set(role, prompts);
    run.result.then(end, ({ reason, code }: ProtocolError) => end(reason ?? code));
    for await (const prompt of run.prompts()) prompts.push(prompt);
  }

  hide(role: string): void {
    this.#shown.delete(role);
  }
}

/** Each role has a device: all of one account, or each with an account of its own. */
export async function onHomes(areContacts: boolean, booking: Booking): Promise<Parties> {
  const protocol = booking.protocol as Deal;
  const [world, screens] = [new World(), new Screens()];
  const participants: Record<string, string> = Object.fromEntries(
    ROLES.map((role) => [role, role]),
  );
  for (const role of areContacts ? ROLES : []) {
    const home = await world.account([role]);
    if (role !== "platform") participants[role] = contact(await world.run(home.card()));
  }
  if (!areContacts) await world.account(ROLES);
  await world.settle();
  const handle = (role: Person): void =>
    void world.home(role).handle(
      protocol,
      () => ({
        actions: { [role]: booking.actions[role] },
        onRun: (run: Run) => void screens.show(role, run),
      }),
      { with: ["contact"] },
    );
  handle("guest");
  handle("host");
  const run = world.home("platform").start(protocol, {
    participants,
    ...(booking.params && { params: booking.params(world.clock.now) }),
    actions: { platform: booking.actions.platform },
  });
  void screens.show("platform", run);
  return {
    screens,
    now: () => world.clock.now,
    pass: (seconds, until = () => false) => world.within(until, seconds),
    close: (person) => (screens.hide(person), world.close(person)),
    reopen: (person) => world.open(person).then(() => handle(person)),
  };
}

/** The platform is a server with a store. The guest and the host `connect`, each with a folder. */
export async function onClients(booking: Booking): Promise<Parties> {
  const protocol = booking.protocol as Deal;
  const folder = mkdtempSync(join(tmpdir(), "aura-dates-"));
  const [cluster, screens] = [new Cluster(join(folder, "server"), protocol, {}), new Screens()];
  const { network, time } = cluster;
  const runs = new Map<Person, { close(): Promise<unknown> }>();
  const close = async (person: Person): Promise<void> => {
    screens.hide(person);
    await Promise.all([runs.get(person)?.close(), cluster.pass()]);
  };
  const reopen = (person: Person): Promise<void> => {
    const run = connect(protocol, {
      url: network.url,
      time,
      role: [person],
      credential: person,
      room: "booking",
      folder: join(folder, person),
      actions: { [person]: booking.actions[person] },
    });
    runs.set(person, run);
    void screens.show(person, run);
    return cluster.pass();
  };
  onTestFinished(async () => {
    for (const person of runs.keys()) await close(person);
    await cluster.close();
    rmSync(folder, { recursive: true });
  });
  const options: object = {
    role: ["platform"],
    actions: { platform: booking.actions.platform },
    invitedOnly: true,
  };
  const { service } = await cluster.start(options);
  await service.start({
    id: "booking",
    users: Object.fromEntries(ROLES.map((role) => [role, role])),
    ...(booking.params && { params: booking.params(time.epoch()) }),
  });
  void screens.show("platform", { result: service.result("booking"), async *prompts() {} });
  await reopen("guest");
  await reopen("host");
  return {
    screens,
    now: () => time.epoch(),
    pass: (seconds, until) => cluster.pass(seconds, until),
    close,
    reopen,
  };
}
