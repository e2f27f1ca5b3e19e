//! The way between the tester and a server: what goes over it arrives as it was sent, but later, or in small pieces.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

use socket2::SockRef;

use crate::harmless::applied;
use crate::listener::Listener;

/// What a way is like.
#[derive(Clone, Copy)]
pub(crate) enum Manner {
    /// Everything arrives so much later, and the end too.
    Late(Duration),
    /// The first bytes of each direction arrive in pieces of so many.
    Pieces(usize),
    /// Up to 32 MiB wait for a client that does not read.
    Buffered,
}

/// How much of each direction arrives in pieces.
const IN_PIECES: usize = 1 << 10;

/// How many reads are under way at a time, of up to 16 KiB each.
const UNDER_WAY: usize = 32;

/// How much the sockets of a way or a proxy hold, in bytes.
pub(crate) const NARROW: usize = 128 << 10;

/// A way to this address, until it is dropped.
pub(crate) fn way_to(address: SocketAddr, manner: Manner) -> Listener {
    Listener::start(move |client, _, _| {
        let server = TcpStream::connect(address)?;
        for end in [&client, &server].map(SockRef::from) {
            end.set_recv_buffer_size(NARROW)?;
            end.set_send_buffer_size(NARROW)?;
        }
        lead(&client, &server, manner);
        lead(&server, &client, manner);
        Ok(())
    })
}

/// When it was sent, and what: nothing is the end.
type Sent = (Instant, Vec<u8>);

/// One direction of a connection.
fn lead(from: &TcpStream, to: &TcpStream, manner: Manner) {
    let (sender, receiver) = sync_channel(match manner {
        Manner::Buffered => 2048,
        Manner::Late(_) | Manner::Pieces(_) => UNDER_WAY,
    });
    let (from, to) = (from.try_clone().unwrap(), to.try_clone().unwrap());
    thread::spawn(move || takes(from, &sender));
    thread::spawn(move || {
        if gives(&to, manner, &receiver).is_err() {
            // What is under way the other way arrives nevertheless.
            receiver.iter().for_each(drop);
        }
    });
}

fn takes(mut from: TcpStream, sender: &SyncSender<Sent>) {
    let mut buffer = vec![0; 1 << 14];
    loop {
        let count = from.read(&mut buffer).unwrap_or(0);
        let sent = (Instant::now(), buffer[..count].to_vec());
        if sender.send(sent).is_err() || count == 0 {
            return;
        }
    }
}

fn gives(mut to: &TcpStream, manner: Manner, receiver: &Receiver<Sent>) -> std::io::Result<()> {
    to.set_nodelay(true)?;
    let mut given = 0;
    for (sent, bytes) in receiver {
        if let Manner::Late(late) = manner {
            thread::sleep(late.saturating_sub(sent.elapsed()));
        }
        if bytes.is_empty() {
            return to.shutdown(Shutdown::Write);
        }
        match manner {
            Manner::Pieces(size) if given < IN_PIECES => {
                applied("pieces");
                bytes.chunks(size).try_for_each(|it| to.write_all(it))?;
            }
            Manner::Pieces(_) | Manner::Late(_) | Manner::Buffered => to.write_all(&bytes)?,
        }
        given += bytes.len();
    }
    Ok(())
}
