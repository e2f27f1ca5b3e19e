//! The whole Mles server as the route `/chat/` of an axum application.
//!
//! The arguments are options of `mles`. The application listens on `APP_LISTEN`, and forwards
//! requests to the server's plain port `APP_MLES`.

use std::env;
use std::net::SocketAddr;

use axum::Router;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{any, get};
use axum::serve::ListenerExt;
use hyper_util::rt::TokioIo;
use runtime_smol::host::Server;
use tokio::net::{TcpListener, TcpStream};
use tokio::signal::unix::{SignalKind, signal};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[tokio::main]
async fn main() -> Result<()> {
    let address = |name, default: &str| env::var(name).unwrap_or_else(|_| default.into());
    let plain = address("APP_MLES", "127.0.0.1:8076");
    let options = ["--port", "0", "--listen-plain", &plain].map(String::from);
    let server = Server::start(options.into_iter().chain(env::args().skip(1)))?;

    let app = Router::new()
        .route(
            "/",
            get("This is your application. The chat is at /chat/.\n"),
        )
        .route("/chat", get(Redirect::permanent("/chat/")))
        .nest_service("/chat/", any(to_mles).with_state(plain.parse()?));

    let mut terminate = signal(SignalKind::terminate())?;
    let listener = TcpListener::bind(address("APP_LISTEN", "127.0.0.1:8080")).await?;
    eprintln!("http://{}", listener.local_addr()?);
    let listener = listener.tap_io(|socket| _ = socket.set_nodelay(true));
    let app = app.into_make_service_with_connect_info::<SocketAddr>();
    tokio::select! {
        result = axum::serve(listener, app) => result?,
        _ = terminate.recv() => {}
        _ = tokio::signal::ctrl_c() => {}
    }

    // This closes the sessions, and completes the history file.
    Ok(server.stop()?)
}

async fn to_mles(
    State(mles): State<SocketAddr>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    request: Request,
) -> Response {
    let response = forward(mles, client, request).await;
    response.unwrap_or_else(|_| StatusCode::BAD_GATEWAY.into_response())
}

/// Passes a request to Mles, and joins both connections after an upgrade.
async fn forward(mles: SocketAddr, client: SocketAddr, mut request: Request) -> Result<Response> {
    // Mles trusts these headers, so they must replace those of the client.
    let headers = request.headers_mut();
    headers.remove("x-forwarded-host");
    headers.insert("x-forwarded-proto", HeaderValue::from_static("http"));
    headers.insert("x-forwarded-for", client.ip().to_string().parse()?);
    headers.insert("x-forwarded-prefix", HeaderValue::from_static("/chat"));

    let socket = TcpStream::connect(mles).await?;
    socket.set_nodelay(true)?;
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(socket)).await?;
    tokio::spawn(connection.with_upgrades());

    let client = hyper::upgrade::on(&mut request);
    let mut response = sender.send_request(request).await?;
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let mut server = TokioIo::new(hyper::upgrade::on(&mut response).await?);
        tokio::spawn(async move {
            if let Ok(client) = client.await {
                _ = tokio::io::copy_bidirectional(&mut TokioIo::new(client), &mut server).await;
            }
        });
    }
    Ok(response.into_response())
}
