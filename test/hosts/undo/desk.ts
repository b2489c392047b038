/** A server and its clients for the booking protocols, on a virtual clock. */
import { expect, onTestFinished } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import type { booking } from "../../fixtures/protocols/saga/generated/booking.protocol.ts";
import { site } from "../server/shop.ts";

export function desk(protocol: unknown, hooks: Record<string, () => unknown> = {}) {
  const { network, time, pass } = site();
  const [booked, orphans, errors] = [new Set<string>(), Array<string>(), Array<unknown>()];
  const inputs = {
    book: async (step: string) => {
      await hooks[step]?.();
      booked.add(step);
      return step;
    },
    cancel: async (step: string) => {
      await hooks[`undo ${step}`]?.();
      booked.delete(step);
    },
    saw: () => undefined,
  };
  const onOrphan = ({ step, status }: Orphan) => void orphans.push(`${step} ${status}`);
  const common = { time, inputs, onOrphan };
  const open = async (options: object = {}, role = "agency") => {
    const service = serve(protocol as typeof booking, {
      ...common,
      server: network.server,
      store: false,
      role: role as "agency",
      authenticate: () => "ann",
      mayPlay: () => true,
      onError: (error) => void errors.push(error),
      ...options,
    });
    onTestFinished(async () => void (await Promise.all([service.close(), pass(15)])));
    await service.ready;
    return service;
  };
  const join = (options: object = {}, role = "hotel") =>
    connect(protocol as typeof booking, {
      ...common,
      url: network.url,
      folder: false,
      role: role as "hotel",
      ...options,
    });
  /** Stores write in real time. */
  const until = async (condition: () => unknown) => {
    await expect.poll(() => pass(0).then(condition), { timeout: 10_000 }).toBeTruthy();
  };
  return { network, pass, until, open, join, booked, orphans, errors };
}
