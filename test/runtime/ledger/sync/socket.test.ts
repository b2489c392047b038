/** Messages over a stream, which keeps none of their bounds. */
import { expect, it } from "vitest";
import { socketChannel } from "../../../../runtime/ledger/sync/socket.ts";
import type { ByteSocket } from "../../../../runtime/ledger/sync/socket.ts";

/** A socket whose other end hears `size` bytes at a time. */
function pipeOf(size: number) {
  const listeners: ((bytes: Uint8Array) => void)[] = [];
  let isOpen = true;
  const hear = (bytes: Uint8Array): void => {
    for (let at = 0; at < bytes.length; at += size) {
      for (const listener of listeners) listener(bytes.subarray(at, at + size));
    }
  };
  const errors: Error[] = [];
  const stop = (): void => void (isOpen = false);
  const end: ByteSocket = {
    write: hear,
    on: (event: string, listener: (given: never) => void) =>
      event === "data" && listeners.push(listener as (bytes: Uint8Array) => void),
    end: stop,
    destroy: (error) => {
      errors.push(error);
      stop();
    },
  };
  return { end, hear, isOpen: () => isOpen, errors };
}

it.each([1, 3, 1000])("come whole and in order, %i bytes at a time", (size) => {
  const channel = socketChannel(pipeOf(size).end);
  const heard: string[] = [];
  const stop = channel.onMessage((bytes) => heard.push(String.fromCharCode(...bytes)));
  for (const word of ["one", "", "three"]) channel.send(new TextEncoder().encode(word));
  expect(heard).toEqual(["one", "", "three"]);
  stop();
  channel.send(Uint8Array.of(1));
  expect(heard).toHaveLength(3);
});

it("a peer that announces a message of gigabytes is cut off", () => {
  const { end, hear, isOpen, errors } = pipeOf(1000);
  const heard: Uint8Array[] = [];
  socketChannel(end).onMessage((bytes) => heard.push(bytes));
  hear(Uint8Array.of(0xff, 0xff, 0xff, 0xff, 1, 2, 3));
  expect(isOpen()).toBe(false);
  expect(errors.map(String)).toEqual([expect.stringContaining("4294967295 bytes")]);
  expect(heard).toEqual([]);
});
