/** Reads a generator eagerly, and buffers its items until the consumer asks for them. */
export async function* readAhead<Item>(
  source: AsyncGenerator<Item, void>,
): AsyncGenerator<Item, void> {
  const unread: Promise<IteratorResult<Item, void>>[] = [];
  const pull = (): void => {
    const next = source.next();
    unread.push(next);
    // Ignore a rejection here, because the consumer gets it on reaching this item.
    next.then(({ done }) => done === true || pull()).catch(() => undefined);
  };
  pull();
  try {
    for (let next = await unread.shift(); next?.done === false; next = await unread.shift())
      yield next.value;
  } finally {
    void source.return();
  }
}
