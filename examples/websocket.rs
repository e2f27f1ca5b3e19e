//! Mles without a library of this project: a WebSocket, and a first message that says who joins which channel.
//! Prints what others send, and sends each line of its input.
//!
//!     cargo run -p examples --bin websocket -- wss://example.org lobby alice
//!
//! This program does not check pins. For a self-signed server, set SSL_CERT_FILE to its certificate (docs/hosting.md).

use std::error::Error;
use std::process::ExitCode;

use async_tungstenite::smol::connect_async;
use async_tungstenite::tungstenite::{ClientRequestBuilder, Message};
use serde_json::json;
use siphasher::sip::SipHasher24;
use smol::io::{AsyncBufReadExt, BufReader};
use smol::stream::StreamExt;

fn main() -> ExitCode {
    let Err(error) = smol::block_on(run()) else {
        return ExitCode::SUCCESS;
    };
    eprintln!("websocket: {error}");
    ExitCode::FAILURE
}

async fn run() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [url, channel, name] = &args[..] else {
        return Err("usage: websocket URL CHANNEL NAME".into());
    };
    let request = ClientRequestBuilder::new(url.parse()?).with_sub_protocol("mles-websocket");
    let (socket, _) = connect_async(request).await?;
    let (mut sender, mut receiver) = socket.split();

    // `auth` proves that the client knows the server's key. A server without one needs no `auth`.
    let key = std::env::var("MLES_KEY").unwrap_or_default();
    let auth = SipHasher24::new().hash(format!("{name}{channel}{key}").as_bytes());
    let header = json!({ "uid": name, "channel": channel, "auth": format!("{auth:016x}") });
    sender.send(Message::text(header.to_string())).await?;

    let send = async {
        let mut lines = BufReader::new(smol::Unblock::new(std::io::stdin())).lines();
        while let Some(line) = lines.next().await {
            let text = format!("{name}: {}", line?);
            sender.send(Message::text(text)).await?;
        }
        Ok(sender.close(None).await?)
    };
    let receive = async {
        while let Some(message) = receiver.next().await {
            match message? {
                Message::Text(text) => println!("{text}"),
                // The server answers a close frame with 1000. Any other code comes with a reason.
                Message::Close(Some(close)) if u16::from(close.code) != 1000 => {
                    return Err(close.reason.as_str().into());
                }
                _ => {}
            }
        }
        Ok(())
    };
    smol::future::try_zip(send, receive).await.map(drop)
}
