/** Chromium accepts larger pieces than other implementations, so the limits are tested on a stand-in for WebRTC. */
import { expect, it, onTestFinished, vi } from "vitest";
import { openDataChannel } from "../../../../hosts/device/network/data-channel.ts";
import { virtualClock } from "../../../../runtime/index.ts";

it("uses the ICE servers, outlasts one that never answers, and sends at most 65,536 bytes at once", async () => {
  const [configurations, sizes]: [unknown[], number[]] = [[], []];
  const loopback: EventTarget = Object.assign(new EventTarget(), {
    readyState: "open",
    send: (piece: Uint8Array) => {
      sizes.push(piece.length);
      loopback.dispatchEvent(new MessageEvent("message", { data: piece.buffer }));
    },
  });
  class Connection extends EventTarget {
    iceGatheringState = "gathering";
    createDataChannel = () => loopback;
    setLocalDescription = async () => undefined;
    setRemoteDescription = async () => undefined;
    constructor(configuration: unknown) {
      super();
      configurations.push(configuration);
    }
  }
  vi.stubGlobal("RTCPeerConnection", Connection);
  onTestFinished(() => void vi.unstubAllGlobals());
  const [time, iceServers] = [
    virtualClock(),
    [{ urls: ["turn:turn.invalid"], username: "u", credential: "c" }],
  ];
  const opening = openDataChannel(
    { send: () => undefined, next: async () => new Uint8Array() },
    true,
    { time, iceServers },
  );
  await new Promise(setImmediate);
  time.advance(5);
  const channel = await opening;
  const received = new Promise<Uint8Array>((resolve) => channel.onMessage(resolve));
  channel.send(new Uint8Array(65_536));
  expect([configurations, sizes, (await received).length]).toEqual([
    [{ iceServers }],
    [65_536, 2],
    65_536,
  ]);
});
