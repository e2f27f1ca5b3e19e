//! The asynchronous client, on a minimal executor.

use std::pin::pin;
use std::task::{Context, Poll, Wake};
use std::thread::Thread;

use super::*;
use crate::Client;

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let waker = Arc::new(Unpark(thread::current())).into();
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return value;
        }
        thread::park_timeout(DEADLINE);
    }
}

/// More messages than the queues hold, in both directions.
#[test]
fn a_conversation() {
    const COUNT: usize = 1000;
    let (url, served) = server(|mut socket| {
        for _ in 0..=COUNT {
            let message = socket.read().unwrap();
            socket.send(message).unwrap();
        }
        while socket.read().is_ok() {}
    });
    let client = block_on(Client::connect(&url, options())).unwrap();
    thread::scope(|scope| {
        scope.spawn(|| {
            block_on(async {
                for number in 0..COUNT {
                    let frame = Frame::text(number.to_string());
                    client.send(frame).await.unwrap();
                }
            });
        });
        block_on(async {
            let mut numbers = 0..COUNT;
            while !numbers.is_empty() {
                if let Some(Update::Message(message)) = client.next_update().await {
                    let expected = numbers.next().unwrap().to_string();
                    assert_eq!(message.frame, Frame::text(expected));
                }
            }
        });
    });
    client.finish();
    let end = block_on(async {
        loop {
            if let Some(Update::Status(Event::Ended { end, .. })) = client.next_update().await {
                return end;
            }
        }
    });
    assert_eq!(end, End::Done);
    assert_eq!(block_on(client.next_update()), None);
    let later = block_on(client.send(Frame::text("later")));
    assert_eq!(later, Err(Error::Ended));
    served.join().unwrap();
}

/// Each kind of error has its own variant.
#[test]
fn errors() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    // This connection holds a port on which nobody listens.
    let holder = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let nobody = format!("wss://{}", holder.local_addr().unwrap());
    let connect =
        |url: &str, options: Options| block_on(Client::connect(url, options)).unwrap_err();
    assert!(matches!(connect(&nobody, options()), Error::Unreachable(_)));
    assert!(matches!(connect("ws://h", options()), Error::Invalid(_)));
    assert!(matches!(
        connect(&nobody, options().key("")),
        Error::Invalid(text) if text.contains("empty")
    ));
    assert!(matches!(
        connect(&nobody, Options::new("", "c")),
        Error::Invalid(_)
    ));
}

struct Panics;

impl Wake for Panics {
    fn wake(self: Arc<Self>) {
        panic!("this waker makes the client's thread panic");
    }
}

#[test]
fn a_panic_of_the_thread_ends_the_client_with_an_error() {
    let (is_waiting, may_send) = channel();
    let (url, _served) = server(move |mut socket| {
        socket.read().unwrap();
        socket.send(Message::text("joined")).unwrap();
        may_send.recv().unwrap();
        let _ = socket.send(Message::text("wakes the user"));
        while socket.read().is_ok() {}
    });
    let client = block_on(Client::connect(&url, options())).unwrap();
    let waker = Arc::new(Panics).into();
    let mut context = Context::from_waker(&waker);
    while pin!(client.next_update()).poll(&mut context).is_ready() {}
    is_waiting.send(()).unwrap();
    let last = std::iter::from_fn(|| block_on(client.next_update())).last();
    assert!(
        matches!(last, Some(Update::Status(Event::Ended { why, .. })) if why == crate::Cause::Panicked)
    );
    assert!(matches!(block_on(client.close()), Err(Error::System(_))));
}

/// D2.2
#[test]
fn a_secret_is_never_sent_as_a_channel() {
    let secret = crate::Secret::generate().unwrap().reveal();
    let link = format!("https://localhost:1/#channel={secret}");
    let client = Client::start(&link, Options::from_link(&link, "u").unwrap());
    let feed = crate::feed::Feed::start(&link, Options::feed(&format!("a,{secret}"), 1));
    for error in [client.unwrap_err(), feed.unwrap_err()] {
        assert!(
            error.to_string().contains("looks like the secret"),
            "{error}"
        );
    }
}
