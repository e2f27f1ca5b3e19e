//! A shop on axum with a chat. Open <https://localhost:8078>, and log in as olivia with the password
//! `demo`. Guests need no login, but cannot use her name or the channel `orders`:
//!
//!     mles pub wss://localhost:8078/chat --insecure --name bob --channel lobby "hello"
//!     mles sub wss://localhost:8078/chat --insecure --channel lobby
//!
//! The certificate is self-signed, so pass `ssl=ssl._create_unverified_context()` in Python.

use std::collections::HashMap;
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, RwLock};
use std::time::Instant;
use std::{env, fs, io};

use axum::extract::{ConnectInfo, Form, Request, State};
use axum::http::{StatusCode, header::SET_COOKIE};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::{Router, routing::get, routing::post};
use axum_server::accept::NoDelayAcceptor;
use axum_server::tls_rustls::{RustlsAcceptor, RustlsConfig};
use hyper_util::rt::TokioIo;
use mles_endpoint::{Change, Config, Endpoint, Event, Handle, Join, Limits};
use mles_endpoint::{Notice, Output, Refusal, Rights};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::spawn_blocking;
use tokio_util::compat::TokioAsyncReadCompatExt;

const HISTORY: &str = "chat.history";
const PAGE: &str = r#"<!doctype html><title>Shop</title>
<form method=post action=/login><input type=password name=password><button>Log in</button></form>
<pre id=log></pre><input onchange="socket.send(this.value); this.value = ''"><script>
const socket = new WebSocket(`wss://${location.host}/chat`, 'mles-websocket');
socket.onopen = () => socket.send('{"uid":"olivia","channel":"lobby"}');
socket.onmessage = socket.onclose = (event) => log.append(event.data ?? event.reason, '\n');
</script>"#;

/// The user of each session cookie. Replace this with your database.
type Logins = Arc<RwLock<HashMap<String, &'static str>>>;

async fn log_in(State(logins): State<Logins>, form: Form<HashMap<String, String>>) -> Response {
    if form.get("password").is_none_or(|given| given != "demo") {
        return (StatusCode::FORBIDDEN, "wrong password").into_response();
    }
    let mut secret = [0; 16];
    getrandom::fill(&mut secret).expect("the system has random numbers");
    let session = format!("{:032x}", u128::from_be_bytes(secret));

    let cookie = format!("session={session}; Secure; HttpOnly; SameSite=Lax");
    logins.write().unwrap().insert(session, "olivia");
    ([(SET_COOKIE, cookie)], Redirect::to("/")).into_response()
}

async fn chat(
    State(handle): State<Handle>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    mut request: Request,
) -> Response<String> {
    let upgrade = hyper::upgrade::on(&mut request);
    let upgraded = async { upgrade.await.map(|stream| TokioIo::new(stream).compat()) };
    handle.upgrade(client.ip(), request, upgraded)
}

async fn decide(logins: Logins, join: Join) -> Result<Rights, Refusal> {
    if &*join.uid == "shop" {
        return Err(Refusal::because("this name belongs to the shop"));
    }
    if &*join.uid != "olivia" && &*join.channel != "orders" {
        return Ok(Rights::ReadWrite);
    }
    // An error that `?` passes on, such as that of a database, makes the client try again.
    let logins = logins.read()?;
    match join.cookie("session").and_then(|id| logins.get(id)) {
        Some(user) if **user == *join.uid => Ok(Rights::ReadWrite),
        _ => Err(Refusal::because("log in first")),
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    tracing_subscriber::fmt().with_writer(io::stderr).init();
    let logins = Logins::default();
    let known = logins.clone();
    let decide = move |join| decide(known.clone(), join);
    let timer = |at: Instant| tokio::time::sleep_until(at.into());
    let mut endpoint =
        Endpoint::with_admission(Config::default(), Limits::default(), timer, decide)?;

    endpoint.filter(|message| match str::from_utf8(&message.frame.payload) {
        Ok(text) if text.contains("casino") => Err(Refusal::because("no advertising, please")),
        _ => Ok(()),
    });

    let stored = fs::exists(HISTORY)?
        .then(|| fs::read(HISTORY))
        .transpose()?;
    let store = |change: Change| async { spawn_blocking(move || change.write_to(HISTORY)).await? };
    endpoint
        .keep_history(&stored.unwrap_or_default(), store)
        .await?;

    let app = Router::new()
        .route("/", get(Html(PAGE)))
        .route("/login", post(log_in).with_state(logins))
        // A client may add any path to the address.
        .nest_service("/chat", get(chat).with_state(endpoint.handle()))
        .into_make_service_with_connect_info::<SocketAddr>();

    let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()])?;
    let (certificate, key) = (pair.cert.der().to_vec(), pair.signing_key.serialize_der());
    let tls = RustlsAcceptor::new(RustlsConfig::from_der(vec![certificate], key).await?);
    let listener = TcpListener::bind(env::var("APP_LISTEN").unwrap_or("127.0.0.1:8078".into()))?;
    listener.set_nonblocking(true)?;
    eprintln!("wss://{}/chat", listener.local_addr()?);
    let server = axum_server::from_tcp(listener)?.acceptor(tls.acceptor(NoDelayAcceptor));
    tokio::spawn(server.serve(app));

    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut is_stopping = false;
    loop {
        tokio::select! {
            output = endpoint.next() => match output {
                Some(Output::Notice(Notice::Joined { conn, uid, .. })) if &*uid == "olivia" => {
                    // This fails only if she has left again.
                    _ = endpoint.send(conn, "shop", format!("Welcome back, {uid}!").into());
                }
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
