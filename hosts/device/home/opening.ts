/** Opens a device while other calls, tabs and processes may want its folder too. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isSignal } from "../../../runtime/time/signals.ts";
import type { DiskListener } from "../context/storage.ts";
import { downloadEncryption } from "../folder/downloads.ts";
import { acquireFolderMutex, throwIfCancelled } from "../folder/folder-mutex.ts";
import type { MutexGuard } from "../folder/folder-mutex.ts";
import { defaultTime } from "../folder/options.ts";
import type { OpenHomeOptions } from "../folder/options.ts";
import { OpenDevice } from "./open-device.ts";
import { handOver, takenOver, unlessSuperseded } from "./take-over.ts";

/** See `Home.open`. */
export async function openDevice(options: OpenHomeOptions): Promise<OpenDevice> {
  const signal = checkedSignal(options);
  const folderLock = await acquireFolderMutex(options, { signal });
  let device: OpenDevice | undefined;
  let takeOverError: ProtocolError | undefined;
  let folderLoss: Error | undefined;
  // If another tab asks for the device while it opens, the opening fails. Later, it is handed over.
  let onTakeOverRequest = (): void => void (takeOverError = takenOver());
  try {
    // Download the encryption code now, since a browser may be offline by the time that it first
    // decrypts.
    await downloadEncryption(signal);
    throwIfCancelled(signal);
    // With `ifOpen`, this call may wait indefinitely for another tab. Mark the folder as in use,
    // so that other calls in this process do not wait behind it without a limit.
    folderLock.setInUse(options.ifOpen !== undefined);
    const open = (device = await openWhenFree(options, folderLock, {
      onAsked: () => onTakeOverRequest(),
      onLoss: (error) => {
        folderLoss = error;
        device?.closeAfterLoss();
      },
      isClosing: () => device?.closing.aborted === true,
    }));
    folderLock.setInUse(false);
    await open.resume();
    throwIfCancelled(signal);
    if (folderLoss !== undefined) throw folderLoss;
    if (takeOverError !== undefined) throw takeOverError;
    onTakeOverRequest = () => void handOver(open, () => open.close()).catch(options.onError);
    folderLock.setInUse(true);
    open.orphans.handOver().catch(options.onError);
    return open;
  } catch (thrown) {
    // Once the folder is lost, any other failure is a consequence of that.
    await (device?.close().catch((error: unknown) => folderLoss ?? Promise.reject(error)) ??
      folderLock.end());
    throwIfCancelled(signal);
    const error = folderLoss ?? thrown;
    // Another tab has interrupted the opening, so wait for the folder again.
    const isTakenOver = error instanceof ProtocolError && error.reason === "TakenOver";
    if (isTakenOver && options.ifOpen === "wait") return openDevice(options);
    throw error;
  }
}

/**
 * Validates `ifOpen` and `signal`, and returns the signal. This runs before another tab is asked to
 * close.
 */
function checkedSignal({ ifOpen, signal }: OpenHomeOptions): AbortSignal | undefined {
  if (ifOpen === undefined) return undefined;
  const isValid = signal === undefined || isSignal(signal);
  if (["wait", "take-over"].includes(ifOpen) && isValid) return signal;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${isValid ? "ifOpen" : "signal"} is invalid`,
    todo: isValid ? 'Pass "wait" or "take-over", or leave it out' : "Pass an AbortSignal",
  });
}

/**
 * Opens the device. With `ifOpen`, it tries again for as long as another process gets the folder
 * first.
 */
async function openWhenFree(
  options: OpenHomeOptions,
  folderLock: MutexGuard,
  listener: DiskListener,
): Promise<OpenDevice> {
  const { ifOpen } = options;
  const onError = unlessSuperseded(options.onError);
  for (;;) {
    try {
      return await OpenDevice.open(
        { ...options, onError, time: options.time ?? defaultTime() },
        folderLock,
        listener,
        checkedSignal(options),
      );
    } catch (error) {
      // Try again if another waiting process took the folder first.
      const isTaken = error instanceof ProtocolError && error.reason === "AlreadyOpen";
      if (!isTaken || ifOpen === undefined) throw error;
    }
  }
}
