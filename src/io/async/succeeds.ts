/** Resolves to whether `promise` is fulfilled. For probes, where every error means no. */
export const succeeds = (promise: Promise<unknown>): Promise<boolean> =>
  promise.then(
    () => true,
    () => false,
  );
