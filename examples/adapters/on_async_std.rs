//! A Mles server on async-std, with peers and bridges.

use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use async_signal::{Signal, Signals};
use async_std::io::timeout;
use async_std::net::{TcpListener, TcpStream};
use async_std::task;
use futures_lite::prelude::*;
use futures_rustls::{TlsAcceptor, TlsConnector};
use mles_endpoint::{Endpoint, expect_tls};
use mles_sansio::{Event, Output};

use settings::{Result, Settings};

mod settings;

enum Next {
    Accepted(io::Result<(TcpStream, SocketAddr)>),
    Output(Option<Output>),
    Stop,
}

fn main() -> Result<()> {
    task::block_on(serve(Settings::from_environment()?))
}

async fn serve(settings: Settings) -> Result<()> {
    let sleep_until = |at: Instant| task::sleep(at.saturating_duration_since(Instant::now()));
    let mut endpoint = Endpoint::new(settings.config, settings.limits, sleep_until)?;
    endpoint.connect(settings.peers, move |host, port| {
        let connector = TlsConnector::from(settings.client_tls.clone());
        async move {
            let socket = TcpStream::connect((host.as_str(), port)).await?;
            socket.set_nodelay(true)?;
            let name = host.try_into().map_err(io::Error::other)?;
            connector.connect(name, socket).await
        }
    })?;

    let mut stops = Signals::new([Signal::Int, Signal::Term])?.map(|_| Next::Stop);
    let listener = TcpListener::bind(&settings.listen).await?;
    eprintln!("wss://{}", listener.local_addr()?);

    let mut pause_end = None;
    loop {
        let stop = async { stops.next().await.unwrap_or(Next::Stop) };
        let output = async { Next::Output(endpoint.next().await) };
        let accepted = async {
            if let Some(end) = pause_end {
                sleep_until(end).await;
            }
            Next::Accepted(listener.accept().await)
        };

        match stop.or(output.race(accepted)).await {
            Next::Accepted(Ok((mut socket, from))) => {
                pause_end = None;
                let acceptor = TlsAcceptor::from(settings.server_tls.clone());
                endpoint.accept(from.ip(), async move {
                    socket.set_nodelay(true)?;
                    let mut first = [0];
                    socket.peek(&mut first).await?;
                    // In async-std, a refused connection ends only when its socket is dropped.
                    timeout(Duration::from_secs(1), expect_tls(first[0], &mut socket)).await?;
                    acceptor.accept(socket).await
                });
            }
            // An error such as "too many open files" would repeat at once.
            Next::Accepted(Err(error)) => {
                eprintln!("cannot accept a connection: {error}");
                pause_end = Some(Instant::now() + Duration::from_secs(1));
            }
            Next::Output(Some(Output::Notice(notice))) => eprintln!("{notice}"),
            Next::Output(Some(_)) => {}
            Next::Output(None) => return Ok(()),
            Next::Stop => endpoint.input(Event::Shutdown),
        }
    }
}
