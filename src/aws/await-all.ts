/** Like `Promise.all`, but the first failure aborts `failureController` and is thrown only after every task has settled. */
export async function awaitAllOrAbort<const Tasks extends readonly Promise<unknown>[]>(
  tasks: Tasks,
  failureController: AbortController,
) {
  for (const task of tasks) task.catch((error) => failureController.abort(error));
  await Promise.allSettled(tasks);
  if (failureController.signal.aborted) throw failureController.signal.reason;
  return Promise.all(tasks);
}
