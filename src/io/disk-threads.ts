/**
 * Gives Node more threads for disk calls, so that several members can be served at once. A call keeps its thread until
 * the disk answers. With Node's default of four threads, four hanging calls to one dead disk would block all others.
 * Call it before the first disk call. A value from the user is kept.
 */
export function enlargeDiskThreadPool(environment: NodeJS.ProcessEnv): void {
  environment['UV_THREADPOOL_SIZE'] ??= '32';
}
