/**
 * Calls `show` with `{ page, isLive }` whenever the live query or its connection changes. There is
 * no `page` if only the connection has changed.
 *
 * A browser opens at most six HTTP/1.1 connections to a server, for all tabs together, so six event
 * streams would block every other request. Only the tab that holds a lock therefore connects, and
 * it passes the results on. When that tab closes, another one gets the lock.
 */
export function follow(url, show) {
  const tabs = new BroadcastChannel(url);
  tabs.onmessage = ({ data }) => {
    if (data !== "hello") show(data);
  };
  tabs.postMessage("hello");

  function publish(change) {
    show(change);
    tabs.postMessage(change);
  }

  let events;
  function connect() {
    events?.close();
    events = new EventSource(url);
    events.onmessage = ({ data }) => publish({ page: JSON.parse(data), isLive: true });
    // An EventSource reconnects by itself only after some seconds, and never after a status of 502.
    events.onerror = () => {
      events.close();
      publish({ isLive: false });
      setTimeout(connect, 300);
    };
  }

  void navigator.locks.request(url, () => {
    // A new tab gets a new result, which needs a quorum, as its photos do. With the last result, it
    // would show products whose photos no node can serve.
    tabs.onmessage = ({ data }) => {
      if (data === "hello") connect();
    };
    publish({ isLive: false });
    connect();
    return new Promise(() => undefined); // The lock is held until this settles.
  });
}
