//! A Mles server on tokio, with peers and bridges. It keeps its history in the file `MLES_SAVED`.

use std::time::{Duration, Instant};
use std::{env, fs, io};

use mles_endpoint::{Change, Endpoint, expect_tls};
use mles_sansio::{Event, Output};
use tokio::net::{TcpListener, TcpStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::spawn_blocking;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tokio_util::compat::TokioAsyncReadCompatExt;

use settings::{Result, Settings};

mod settings;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let settings = Settings::from_environment()?;
    let sleep_until = |at: Instant| tokio::time::sleep_until(at.into());
    let mut endpoint = Endpoint::new(settings.config, settings.limits, sleep_until)?;
    if let Ok(file) = env::var("MLES_SAVED") {
        let stored = if fs::exists(&file)? {
            fs::read(&file)?
        } else {
            Vec::new()
        };
        let store = move |change: Change| {
            let file = file.clone();
            async { spawn_blocking(move || change.write_to(file)).await? }
        };
        endpoint.keep_history(&stored, store).await?;
    }

    endpoint.connect(settings.peers, move |host, port| {
        let connector = TlsConnector::from(settings.client_tls.clone());
        async move {
            let socket = TcpStream::connect((host.as_str(), port)).await?;
            socket.set_nodelay(true)?;
            let name = host.try_into().map_err(io::Error::other)?;
            Ok(connector.connect(name, socket).await?.compat())
        }
    })?;

    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let listener = TcpListener::bind(&settings.listen).await?;
    eprintln!("wss://{}", listener.local_addr()?);

    let (mut second, mut is_paused) = (tokio::time::interval(Duration::from_secs(1)), false);
    let mut is_stopping = false;
    loop {
        tokio::select! {
            accepted = listener.accept(), if !is_paused => {
                // An error such as "too many open files" would repeat at once.
                let Ok((mut socket, from)) = accepted else { is_paused = true; continue };
                let acceptor = TlsAcceptor::from(settings.server_tls.clone());
                endpoint.accept(from.ip(), async move {
                    socket.set_nodelay(true)?;
                    let mut first = [0];
                    socket.peek(&mut first).await?;
                    expect_tls(first[0], (&mut socket).compat()).await?;
                    Ok(acceptor.accept(socket).await?.compat())
                });
            }
            _ = second.tick(), if is_paused => is_paused = false,
            output = endpoint.next() => match output {
                Some(Output::Notice(notice)) => eprintln!("{notice}"),
                Some(_) => {}
                None => return Ok(()),
            },
            _ = async { tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} } } => {
                if std::mem::replace(&mut is_stopping, true) {
                    return Err("stopped by a second signal: the history may be incomplete".into());
                }
                endpoint.input(Event::Shutdown);
            }
        }
    }
}
