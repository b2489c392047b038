/** How long a device waits for the first read of a relay that is slow, or whose socket has died. */
import { expect, it } from "vitest";
import { RelayBacklog } from "../../../../hosts/device/network/backlog.ts";
import { virtualClock } from "../../../../runtime/index.ts";

/** @param reads the seconds that the read takes on the first connection, and on its replacement */
function wait(...reads: readonly [number, number]) {
  const clock = virtualClock();
  let [answerAt, connections] = [reads[0], 1];
  const source = {
    isConnected: () => true,
    isBehind: () => clock.epoch() < answerAt,
    check: () => undefined,
    revive: () => void ([answerAt, connections] = [clock.epoch() + reads[1], connections + 1]),
  };
  const backlog = new RelayBacklog(source, clock, () => undefined);
  while (backlog.isUnread()) clock.advanceTo(clock.epoch() + 1);
  return { seconds: clock.epoch(), isRead: !source.isBehind(), connections };
}

it("lets a slow read finish on its connection", () => {
  expect(wait(9, 9)).toEqual({ seconds: 9, isRead: true, connections: 1 });
});

it("replaces a dead socket before the device acts", () => {
  expect(wait(Infinity, 2)).toEqual({ seconds: 12, isRead: true, connections: 2 });
});

it("stops waiting if the replacement is silent too", () => {
  expect(wait(Infinity, Infinity)).toEqual({ seconds: 13, isRead: false, connections: 2 });
});
