import { createConnection, type NetConnectOpts } from 'node:net';

/** Whether a socket accepts a connection, within `timeout` milliseconds if that is given. Sends nothing. */
export const isListening = (address: NetConnectOpts): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = createConnection(address);
    const settle = (isAccepted: boolean) => () => {
      socket.destroy();
      resolve(isAccepted);
    };
    socket.once('connect', settle(true)).once('error', settle(false)).once('timeout', settle(false));
  });
